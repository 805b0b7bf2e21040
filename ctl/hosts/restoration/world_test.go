//go:build linux

package restoration_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/hosts/restoration/onhost"
)

const (
	store  = "/backups/all orders"
	latest = store + "@latest"
	list   = "members:\n  - {name: a}\n  - {name: b}\n  - {name: c, non_voter: true}\n"
)

var errKilled = errors.New("killed")

// world runs the real steps on real directories, with fake members and a fake store. Each write is one letter,
// and a member's data is its cluster's id followed by its writes.
//
// Only a can read the store, b's data directory is a mount point, and c is a non-voter.
type world struct {
	t        *testing.T
	machines []*machine

	archived string // the writes in the store
	history  string // the log history in which targets are found
	pinned   string // cluster_id in the directory
	clusters int    // the number of restored clusters

	// stranger, if set, names a running member of the old cluster that takes no part in the restore.
	stranger string

	// isLoading keeps the restored members from being ready until somebody waits for them.
	isLoading bool
	// isSlow keeps a member whose loading was interrupted from completing it, however long anybody waits.
	isSlow bool

	// fuse is the number of actions until the operator and all steps are killed. If it is negative, they never are.
	fuse int
	// fatalStep, if set, is a step that reaches no host.
	fatalStep restoration.Step

	notes []string // what the restores have printed
}

type machine struct {
	onhost.Host
	w      *world
	member bundle.Member

	down, running, holdsShards bool

	// unloaded is the data that a member has yet to load after the cluster has formed. It can only get it from its own copy.
	unloaded string
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, archived: "AB", pinned: "old", fuse: -1}
	for _, name := range []string{"a", "b", "c"} {
		m := &machine{w: w, member: bundle.Member{Name: name}, holdsShards: name == "c"}
		m.replace()
		m.setData("old ABCD")
		m.running = true
		w.machines = append(w.machines, m)
	}
	return w
}

func (w *world) restore(o restoration.Options) (*restoration.Restore, error) {
	o.Hosts = w
	o.Store = store
	o.Timeout = 1 // The fake members never become ready later.
	o.Note = func(note string) { w.notes = append(w.notes, note) }

	c := restoration.Cluster{List: list, PinsCluster: w.pinned != ""}
	for _, m := range w.machines {
		c.Members = append(c.Members, m.member)
	}

	r, err := restoration.Prepare(w.t.Context(), c, o)
	if err != nil {
		return r, err
	}
	return r, r.Run(w.t.Context(), w)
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

// bootstrap gives the empty members their data, once both voters are running.
func (w *world) bootstrap() {
	a, b := w.machines[0], w.machines[1]
	if !a.running || !b.running && !b.down {
		return
	}

	// Like tidald, an empty member never bootstraps once an existing cluster has called it.
	if a.data() == "" && w.stranger != "" {
		w.writeFile(filepath.Join(a.Disk.DataDir, "awaited"), "old")
	}
	if a.data() == "" && a.awaited() != "" {
		return
	}

	if a.data() == "" && a.unloaded == "" {
		if !b.down && a.backup() != b.backup() || w.pinned != "" {
			w.t.Fatalf("the voters cannot bootstrap from %q and %q with the cluster_id %q", a.backup(), b.backup(), w.pinned)
		}
		w.clusters++
		a.setData(fmt.Sprintf("new%d %s", w.clusters, a.backup()))
	}
	for _, m := range w.machines {
		if m.running && m.data() == "" && m.unloaded == "" {
			m.setData(a.data())
		}
	}
}

// write adds a write to the restored cluster, and reports whether there is one.
func (w *world) write(letter string) (accepted bool) {
	for _, m := range w.machines {
		if strings.HasPrefix(m.data(), "new") {
			m.setData(m.data() + letter)
			accepted = true
		}
	}
	return accepted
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
	m := w.machines[member.Name[0]-'a']
	if m.down || step == w.fatalStep {
		return response, errors.New("no route to host")
	}

	killed := w.act(func() { response, err = m.Do(ctx, step, request) })
	return response, errors.Join(killed, err)
}

func (w *world) Refresh(context.Context) error          { return nil }
func (w *world) Bundle(bundle.Member) ([]byte, error)   { return []byte("bundle"), nil }
func (w *world) Publish() error                         { return w.act(func() { w.pinned = "" }) }
func (w *world) Pin(_ context.Context, id string) error { return w.act(func() { w.pinned = id }) }

// replace turns m into a new machine.
func (m *machine) replace() {
	disk := onhost.Disk{DataDir: filepath.Join(m.w.t.TempDir(), "the data"), IsMount: m.member.Name == "b", FreeBytes: 1 << 30}
	m.Host = onhost.Host{Dir: m.w.t.TempDir(), User: os.Getuid(), Group: os.Getgid(), Disk: disk, Service: m, Backups: m}
	m.running = false
}

func (m *machine) data() string { return read(m.Disk.DataDir, "groups", "0") }

func (m *machine) setData(data string) {
	m.w.writeFile(filepath.Join(m.Disk.DataDir, "groups", "0"), data)
}

// interruptLoading returns m to the point at which it had created its directories, but not yet read the backup.
func (m *machine) interruptLoading() {
	m.unloaded = m.data()
	m.running = false
	m.w.check(os.Rename(filepath.Join(m.Disk.DataDir, "groups", "0"), filepath.Join(m.Disk.DataDir, "groups", "incomplete")))
}

// resumeLoading starts a member whose loading was interrupted. It exits again unless it has its copy of the backup.
func (m *machine) resumeLoading() {
	m.running = m.backup() != ""
	if m.running && !m.w.isSlow {
		m.setData(m.unloaded)
		m.unloaded = ""
	}
}

func (m *machine) variable(name string) string {
	variables, err := bundle.Manifest{}.Environment(m.Dir)
	m.w.check(err)
	return variables[name]
}

// backup returns the writes that the member is configured to restore.
func (m *machine) backup() string {
	dir, _, _ := strings.Cut(m.variable(onhost.EnvRestore), "@")
	return read(dir, "log", "writes")
}

func (m *machine) Status(context.Context) restoration.Status {
	cluster, _, hasData := strings.Cut(m.data(), " ")
	s := restoration.Status{ClusterID: cluster, Index: 1000, Ready: m.running && hasData, HoldsShards: m.holdsShards}
	if strings.HasPrefix(cluster, "new") && m.w.isLoading {
		s.Ready = false
	}
	if !hasData {
		s.Index = 0
		s.Awaited = m.awaited()
	}
	if strings.HasPrefix(cluster, "new") && m.w.stranger != "" {
		s.Strangers = []string{m.w.stranger}
	}
	return s
}

func (m *machine) awaited() string { return read(m.Disk.DataDir, "awaited") }

func (m *machine) Check(context.Context, []byte) ([]string, error) { return nil, nil }
func (m *machine) Await(ctx context.Context) (restoration.Status, error) {
	if m.unloaded != "" && !m.running {
		return restoration.Status{}, errors.New("tidald has exited")
	}

	m.w.isLoading = false
	return m.Status(ctx), nil
}

func (m *machine) Stop(context.Context) error {
	return m.w.act(func() {
		m.running = false
		m.holdsShards = false
	})
}

func (m *machine) Create(ctx context.Context, archive []byte) ([]string, error) {
	if archive == nil || m.variable(onhost.EnvClusterID) != "" {
		return nil, errors.New("the member has no bundle, or is pinned to a cluster")
	}
	return nil, m.Start(ctx)
}

func (m *machine) Start(context.Context) error {
	return m.w.act(func() {
		if m.unloaded != "" {
			m.resumeLoading()
			return
		}

		m.running = true
		m.w.bootstrap()
	})
}

func (m *machine) HoldShards(context.Context, string) error {
	return m.w.act(func() { m.holdsShards = true })
}

func (m *machine) Locate(_ context.Context, source string, _ []string) (restoration.Point, []string, error) {
	if m.member.Name != "a" || m.w.archived == "" {
		return restoration.Point{}, nil, os.ErrNotExist
	}

	index, err := strconv.Atoi(strings.TrimPrefix(source, store+"@index="))
	if err != nil {
		index = len(m.w.archived)
	}

	target := fmt.Sprint("index=", index)
	if strings.HasSuffix(source, "Z") { // A timestamp is already exact, so it is not converted.
		target = strings.TrimPrefix(source, store+"@")
	}
	return restoration.Point{Target: target, ClusterID: "old", History: m.w.history, Backup: "b1", UsesLog: true, Index: uint64(index)}, nil, nil
}

func (m *machine) Copy(ctx context.Context, source string, _ []string, dir string) error {
	p, _, err := m.Locate(ctx, source, nil)
	if err == nil {
		m.w.writeFile(filepath.Join(dir, "log", "writes"), m.w.archived[:p.Index])
	}
	return err
}

func (m *machine) Verify(_ context.Context, dir string, p restoration.Point) error {
	if len(read(dir, "log", "writes")) != int(p.Index) {
		return errors.New("the copy is incomplete")
	}
	return nil
}
