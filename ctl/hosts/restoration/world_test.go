//go:build linux

package restoration_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/hosts/restoration/onhost"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// dataFile holds a fake member's data. It has the name of the file with which a real member completes its own.
	dataFile = "groups/0/marker.current.1"

	store  = "/backups/all orders"
	latest = store + "@latest"
	list   = "members:\n  - {name: a}\n  - {name: b}\n  - {name: c}\n  - {name: d, non_voter: true}\n"
)

var errKilled = errors.New("killed")

// world runs the real steps on real directories, with fake members and a fake store. Each write is one letter, and a
// member's data is its cluster's id followed by its writes.
//
// a, b and c are voters, and d is a non-voter. b's data directory is a mount point.
type world struct {
	t        *testing.T
	machines []*machine

	archived     string   // the writes in the store
	history      string   // the log history in which targets are found
	capabilities []string // those that the backup needs
	reader       string   // the only member whose host can read the store
	pinned       string   // cluster_id in the directory

	storedVoters map[string]string // the voters that the store records

	unjoined string          // a member that the roster lacks
	relisted []bundle.Member // the members that have been put back in the directory

	// voters holds each cluster's voters, and ledger the writes that it has started with or acknowledged.
	voters map[string][]string
	ledger map[string]string

	// stranger, if set, names a running member of the old cluster that takes no part in the restore.
	stranger string
	// isSlow keeps the members from making progress while an operator waits for them.
	isSlow bool

	// fuse is the number of actions until the operator and all steps are killed. If it is negative, they never are.
	fuse int
	// fatalStep, if set, is a step that reaches no host.
	fatalStep restoration.Step
	// beforeStep, if set, is called before each step on each host.
	beforeStep func(member string, step restoration.Step)

	notes []string // what the restores have printed
}

type machine struct {
	onhost.Host
	w      *world
	member bundle.Member

	down, running, enabled bool
	declared               []string // the voters in its topology file
	lacksCertificate       bool
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, archived: "AB", reader: "b", pinned: "old", fuse: -1}
	w.voters = map[string][]string{"old": {"a", "b", "c"}}
	w.ledger = map[string]string{"old": "ABCD"}
	for _, name := range []string{"a", "b", "c", "d"} {
		m := &machine{w: w, member: bundle.Member{Name: name, HTTPAddr: name + ":9500"}}
		m.replace()
		m.setData("old ABCD")
		w.writeFile(filepath.Join(m.Disk.DataDir, "member"), "old")
		m.running, m.enabled = true, true
		w.machines = append(w.machines, m)
	}
	return w
}

func (w *world) machine(name string) *machine { return w.machines[name[0]-'a'] }

// prepare plans a restore or, if o.Source is empty, the abandoning of one.
func (w *world) prepare(o restoration.Options) (*restoration.Restore, *files, error) {
	o.Hosts = w
	o.Store = store
	o.Timeout = 1 // The fake members are ready after the first wait, or never.
	o.Note = func(note string) { w.notes = append(w.notes, note) }

	c := restoration.Cluster{List: list, PinsCluster: w.pinned != ""}
	for _, m := range w.machines {
		if m.member.Name != w.unjoined {
			c.Members = append(c.Members, m.member)
		}
	}

	prepare := restoration.Prepare
	if o.Source == "" {
		prepare = restoration.PrepareAbandon
	}
	r, err := prepare(w.t.Context(), c, o)
	if err != nil {
		return nil, nil, err
	}

	f := &files{w, r}
	if o.Source == "" {
		return r, f, nil
	}
	return r, f, r.Check(w.t.Context(), f)
}

// restore is like prepare, and then carries out the plan.
func (w *world) restore(o restoration.Options) (*restoration.Restore, error) {
	r, f, err := w.prepare(o)
	switch {
	case err != nil:
		return r, err
	case o.Source == "":
		return r, r.Abandon(w.t.Context(), f)
	}
	return r, r.Run(w.t.Context(), f)
}

// act calls do, but may be killed just before or just after it.
func (w *world) act(do func()) error {
	for _, part := range []func(){do, func() {}} {
		if w.fuse == 0 {
			return errKilled
		}
		w.fuse--
		part()
	}
	return nil
}

// step lets m's member do what tidald would do next: restore a backup, get its first data, or catch up.
func (w *world) step(m *machine) {
	if !m.running {
		return
	}
	if id := m.cluster(); id != "" {
		if w.hasQuorum(id) {
			m.setData(id + " " + w.ledger[id])
		}
		return
	}

	w.writeFile(filepath.Join(m.Disk.DataDir, "member"), "empty")
	w.writeFile(filepath.Join(m.Disk.DataDir, "groups", "0", "state"), "incomplete")
	if w.stranger != "" {
		w.writeFile(filepath.Join(m.Disk.DataDir, "awaited"), "old")
	}
	if m.awaited() != "" {
		return
	}

	for _, other := range w.machines {
		id := other.cluster()
		isFirstVoter := id != "old" && slices.Contains(w.voters[id], m.member.Name)
		if other.running && id != "" && (isFirstVoter || w.hasQuorum(id)) {
			m.setData(other.data())
			return
		}
	}
	w.found(m)
}

// found creates a cluster from m's backup, if it has one and all voters are waiting.
func (w *world) found(m *machine) {
	staged := filepath.Join(m.Disk.DataDir, api.StagedBackupDir)
	isMissing := func(name string) bool { return !w.machine(name).running || w.machine(name).data() != "" }
	if read(staged, api.StagedTargetFile) == "" || slices.ContainsFunc(m.declared, isMissing) {
		return
	}

	writes := read(staged, "log", "writes")
	if writes == "corrupt" {
		m.running = false
		return
	}

	id := fmt.Sprint("new", len(w.ledger))
	w.voters[id], w.ledger[id] = m.declared, writes
	m.setData(id + " " + writes)
	w.check(os.RemoveAll(staged))
}

// settle lets all members run until nothing changes any more.
func (w *world) settle() {
	for range 3 {
		for _, m := range w.machines {
			w.step(m)
		}
	}
}

// reboot restarts all hosts.
func (w *world) reboot() {
	for _, m := range w.machines {
		m.running = m.enabled && !m.down
	}
}

func (w *world) hasQuorum(cluster string) bool {
	present := 0
	for _, name := range w.voters[cluster] {
		if m := w.machine(name); m.running && m.cluster() == cluster {
			present++
		}
	}
	return 2*present > len(w.voters[cluster])
}

// write offers a write to the members, and returns the cluster that has acknowledged it, if any.
func (w *world) write(letter string) (cluster string) {
	for id := range w.ledger {
		if w.hasQuorum(id) {
			cluster = id
			w.ledger[id] += letter
		}
	}

	for _, m := range w.machines {
		if m.running && cluster != "" && m.cluster() == cluster {
			m.setData(cluster + " " + w.ledger[cluster])
		}
	}
	return cluster
}

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) writeFile(path, text string) {
	w.check(os.MkdirAll(filepath.Dir(path), 0o700))
	w.check(os.WriteFile(path, []byte(text), 0o600))
}

// read returns a file's text, or an empty string if it does not exist.
func read(path ...string) string {
	text, _ := os.ReadFile(filepath.Join(path...))
	return string(text)
}

func (w *world) Each(_ restoration.Step, members []bundle.Member, do func(int, bundle.Member)) {
	for i, m := range members {
		do(i, m)
	}
}

func (w *world) Do(ctx context.Context, member bundle.Member, step restoration.Step, request restoration.Request) (response restoration.Response, err error) {
	if w.beforeStep != nil {
		w.beforeStep(member.Name, step)
	}
	m := w.machine(member.Name)
	if m.down || step == w.fatalStep {
		return response, errors.New("no route to host")
	}

	killed := w.act(func() { response, err = m.Do(ctx, step, request) })
	return response, errors.Join(killed, err)
}

// files is one operator's cluster directory. A bundle is the names of the voters.
type files struct {
	w *world
	r *restoration.Restore
}

func (f *files) Refresh(context.Context) error          { return nil }
func (f *files) Publish() error                         { return f.w.act(func() { f.w.pinned = "" }) }
func (f *files) Pin(_ context.Context, id string) error { return f.w.act(func() { f.w.pinned = id }) }

func (f *files) Relist(_ context.Context, c restoration.Cluster) error {
	return f.w.act(func() { f.w.relisted = c.Members })
}

func (f *files) Bundle(bundle.Member) (voters []byte, _ error) {
	for _, m := range f.r.Plan.Members {
		if f.r.Plan.Votes(m.Name) {
			voters = append(voters, m.Name...)
		}
	}
	return voters, nil
}

// replace turns m into a new machine.
func (m *machine) replace() {
	disk := onhost.Disk{DataDir: filepath.Join(m.w.t.TempDir(), "the data"), IsMount: m.member.Name == "b", FreeBytes: 1 << 30}
	m.Host = onhost.Host{Dir: m.w.t.TempDir(), User: os.Getuid(), Group: os.Getgid(), Disk: disk, Service: m, Backups: m}
	m.running, m.enabled = false, false
}

func (m *machine) powerOff() { m.down, m.running = true, false }

func (m *machine) data() string { return read(m.Disk.DataDir, dataFile) }

func (m *machine) cluster() string {
	id, _, _ := strings.Cut(m.data(), " ")
	return id
}

func (m *machine) setData(data string) {
	m.w.writeFile(filepath.Join(m.Disk.DataDir, dataFile), data)
}

func (m *machine) awaited() string { return read(m.Disk.DataDir, "awaited") }

func (m *machine) report() restoration.Report {
	response, err := m.Do(m.w.t.Context(), restoration.Inspect, restoration.Request{})
	m.w.check(err)
	return response.Report
}

func (m *machine) Status(context.Context) restoration.Status {
	if !m.running {
		return restoration.Status{Detail: "it does not respond"}
	}
	if m.data() == "" {
		return restoration.Status{Awaited: m.awaited()}
	}

	s := restoration.Status{ClusterID: m.cluster(), Index: 1000, Ready: m.w.hasQuorum(m.cluster())}
	if m.cluster() != "old" && m.w.stranger != "" {
		s.Strangers = []string{m.w.stranger}
	}
	return s
}

func (m *machine) Check(context.Context, []byte) ([]string, error) {
	if m.lacksCertificate {
		return nil, onhost.ErrNoCertificate
	}
	return nil, nil
}

func (m *machine) Await(context.Context) error {
	if !m.w.isSlow {
		m.w.settle()
	}
	if !m.running {
		return errors.New("tidald has exited")
	}
	return nil
}

func (m *machine) Stop(context.Context) error {
	return m.w.act(func() { m.running, m.enabled = false, false })
}

func (m *machine) Start(_ context.Context, archive []byte) ([]string, error) {
	if archive != nil {
		if variables := read(m.Dir, bundle.OwnEnvFile); strings.Contains(variables, "TIDAL_") {
			m.w.t.Errorf("%s is started with %q", m.member.Name, variables)
		}
		m.declared = strings.Split(string(archive), "")
	}
	return nil, m.w.act(func() { m.running, m.enabled = true, true })
}

func (m *machine) Locate(_ context.Context, source string, _ []string) (staging.Point, []string, error) {
	if m.member.Name != m.w.reader {
		return staging.Point{}, nil, os.ErrNotExist
	}

	index, err := strconv.Atoi(strings.TrimPrefix(source, store+"@index="))
	if err != nil {
		index = len(m.w.archived)
	}

	p := staging.Point{ClusterID: "old", History: m.w.history, Backup: "b1", UsesLog: true, Index: uint64(index), Capabilities: m.w.capabilities}
	p.Target = fmt.Sprint("index=", index)
	if strings.HasSuffix(source, "Z") { // A timestamp is already exact, so it is not converted.
		p.Target = strings.TrimPrefix(source, store+"@")
	}
	return p, nil, nil
}

func (m *machine) Voters(_ context.Context, where string, _ []string) map[string]string {
	if where != store {
		m.w.t.Errorf("the voters are read from %q, want %q", where, store)
	}
	return m.w.storedVoters
}

func (m *machine) Copy(_ context.Context, _ string, _ []string, p staging.Point, dir string) ([]string, error) {
	if m.member.Name == m.w.reader {
		m.w.writeFile(filepath.Join(dir, "log", "writes"), m.w.archived[:p.Index])
		m.w.writeFile(filepath.Join(dir, api.StagedTargetFile), p.InCopy())
	}
	if len(read(dir, "log", "writes")) != int(p.Index) {
		return nil, errors.New("the copy is incomplete")
	}
	return nil, nil
}
