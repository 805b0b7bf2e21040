package operator

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/config"
)

const shardCount = 4

// machine is the ground truth about a machine, against which the verdict is checked.
type machine struct {
	Addresses
	name     string
	number   int  // in the order of the names, from 0
	declared bool // in the topology file; otherwise it joins
	votes    bool // once it has joined; otherwise it joins as a non-voter

	running, paused bool
	gone            bool // it will never be back
	wiped           bool // its disk was lost during the incident
	removed         bool // it runs, and is no longer a member; it counts as gone
	hangs           bool // its disk hangs
	failing         bool // its disk fails every sync
	filled          bool
	spent           bool // its disk is too full even for a deletion
	wrongKey        bool
	brokenKey       bool
	oldKey          bool      // it missed a peer key rotation
	deleted         bool      // its data directory was deleted, and its process still runs
	sickness        Kind      // its grey failure, if any
	sickSince       time.Time // when the grey failure or disk hang started
	starts          []time.Time
	skew            time.Duration
	unseen          bool   // the operator's own network does not reach it
	openPort        func() // opens its closed client port; nil if the port is open
	delisted        bool   // the operator has dropped it from the endpoints
	rejoin          bool
	seeded          bool   // it starts with seeds although it is declared, because no member has its address
	queueGivenUp    bool   // the operator has accepted the loss of its queued writes
	awaitsJoin      bool   // it starts without seeds, and waits for tidalctl join
	unadmitted      bool   // it is new, and the cluster has not admitted it yet
	clusterID       string // its cluster_id setting
}

// reporter receives a cluster's notes and its failure. Fatalf must not return.
type reporter interface {
	Logf(format string, args ...any)
	Fatalf(format string, args ...any)
}

// cluster is the cluster of one incident.
type cluster struct {
	Incident
	t           *testing.T
	out         reporter
	site        Site
	dir         string // for configurations, keys and plans
	random      *rand.Rand
	began       time.Time
	machines    []*machine // in the order of Fault.Machine
	spares      []*machine // unused machines
	file        string     // the members of the topology file
	cuts        map[[2]*machine]bool
	web         *http.Transport // the operator's transport
	credentials credentials
	traffic     traffic
	ledger      ledger
	id          string
	planFlags   []string // the flags with which "recover plan" can read the backup stores

	twoClusters bool // the incident has created a second one
	rotated     bool // the incident has begun a rotation of the peer key
}

// newCluster starts the cluster, and returns when it is healthy and has data.
func newCluster(t *testing.T, site Site, in Incident) *cluster {
	c := startCluster(t, t, site, in)
	c.ledger.begin()
	if !site.RealTime() {
		pass(in.Age)
	}

	s := c.awaitHealthy("a healthy cluster with data")
	leader := slices.Index(c.machines, c.named(*s.Leader))
	c.machines[0], c.machines[leader] = c.machines[leader], c.machines[0]
	return c
}

// startCluster starts the cluster, and returns when it is healthy. It writes no data.
func startCluster(t *testing.T, out reporter, site Site, in Incident) *cluster {
	c := &cluster{
		Incident: in, t: t, out: out, site: site, dir: t.TempDir(), random: rand.New(rand.NewPCG(in.Seed, 2)), began: time.Now(),
		file: "members:\n", cuts: map[[2]*machine]bool{},
	}
	c.traffic.c = c
	c.ledger = ledger{c: c, safeUpTo: math.MaxUint64}
	for i := range in.Voters + in.NonVoters {
		m := c.addMachine()
		m.declared = i < in.Voters
		if m.declared {
			c.file += fmt.Sprintf("  - {name: %s, grpc_addr: %q, http_addr: %q}\n", m.name, m.GRPC, m.HTTP)
		}
	}
	if in.Spare {
		c.spares = append(c.spares, &machine{name: "spare", Addresses: site.Add("spare")})
	}
	c.buildWorld()
	t.Cleanup(c.traffic.stop)

	switch {
	case in.Secure:
		c.credentials = c.createCredentials()
	case in.Keys:
		c.credentials = c.createKeys()
	}
	c.web = c.transport(c.dial)
	c.web.DisableKeepAlives = true

	for _, m := range c.machines {
		c.mustStart(m)
	}
	c.id = c.awaitHealthy("a healthy cluster").ClusterID
	c.Restore = "" // If all members lose their disks, they must not start from the backup again.
	return c
}

// addMachine adds a machine with an empty disk, and does not start it.
func (c *cluster) addMachine() *machine {
	m := &machine{name: fmt.Sprint(cmp.Or(c.Names, "m"), len(c.machines)+1), number: len(c.machines)}
	m.Addresses = c.site.Add(m.name)
	c.machines = append(c.machines, m)
	return m
}

// awaitHealthy returns the first status in which all machines are members of a healthy cluster.
func (c *cluster) awaitHealthy(what string) (s kit.Judged) {
	c.until(what, func() bool {
		s = c.status()
		return s.Verdict.Healthy && len(s.Regions) == len(c.machines)
	})
	return s
}

func (c *cluster) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if slices.ContainsFunc(c.machines, func(m *machine) bool { return m.HTTP == addr && m.unseen && m.openPort == nil }) {
		return nil, &net.OpError{Op: "dial", Net: network, Err: os.ErrDeadlineExceeded}
	}
	return c.site.Dial(ctx, network, addr)
}

func (c *cluster) named(name string) *machine {
	i := slices.IndexFunc(c.machines, func(m *machine) bool { return m.name == name })
	if i < 0 {
		c.fail("there is no machine %q", name)
	}
	return c.machines[i]
}

func (c *cluster) note(format string, args ...any) {
	c.out.Logf("%6.1fs  %s", time.Since(c.began).Seconds(), fmt.Sprintf(format, args...))
}

// fail ends the test, with the status and the logs.
func (c *cluster) fail(format string, args ...any) {
	_, status := c.tidalctl("status", "-o", "wide")
	c.note("the status:\n%s", status)
	for _, m := range c.machines {
		c.out.Logf("the log of %s:\n%s", m.name, c.site.Log(m.name))
	}
	c.out.Fatalf("%s: %s", c.Incident, fmt.Sprintf(format, args...))
}

// until waits for a condition that should become true without operator action.
func (c *cluster) until(what string, holds func() bool) {
	if !within(2*time.Minute, 500*time.Millisecond, holds) {
		c.fail("waited in vain for %s", what)
	}
}

// pass sleeps for d, on the fake clock if the site is simulated. Incidents need real waits, because faults
// have a duration and the verdict has a deadline.
func pass(d time.Duration) { beat.Sleep(context.Background(), d) }

// within reports whether a condition, which is checked at intervals, holds within limit.
func within(limit, interval time.Duration, holds func() bool) bool {
	for end := time.Now().Add(limit); ; pass(interval) {
		late := time.Now().After(end)
		if holds() {
			return true
		}
		if late {
			return false
		}
	}
}

func (c *cluster) write(name, text string) string {
	path := filepath.Join(c.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
	return path
}

// start starts m's member, and returns an error if it refuses to start.
func (c *cluster) start(m *machine) error {
	settings := c.file + fmt.Sprintf("shards: {count: %d, copies: %d}\ndrills: {enabled: true}\n", shardCount, c.Copies)
	settings += fmt.Sprintf("replication: {log_keep: %s, log_segment: 1MiB}\n", cmp.Or(c.LogKeep, "1MiB"))
	settings += fmt.Sprintf("auth:\n  peer_key_file: %q\n", c.writeKey(m)) + c.credentials.settings
	if m.clusterID != "" {
		settings += fmt.Sprintf("cluster_id: %q\n", m.clusterID)
	}
	flags := config.Flags{Config: c.write(m.name+".yaml", settings), Name: m.name, Metrics: m.Metrics, Rejoin: m.rejoin}
	if m.number == c.Voters-1 { // The others join the restorer, which need not be declared first.
		flags.Restore = c.Restore
	}
	flags.AwaitJoin = m.awaitsJoin
	if !m.declared {
		flags.NonVoter = !m.votes
		flags.AdvertiseHTTP = m.HTTP
		flags.AdvertiseGRPC = m.GRPC
	}
	for _, other := range c.machines {
		if other != m && (!m.declared || m.rejoin || m.seeded) && !m.awaitsJoin {
			flags.Seeds = append(flags.Seeds, c.url(other))
		}
	}
	err := c.site.Start(flags, m.skew)
	if err != nil {
		return err
	}

	m.running = true
	m.starts = append(m.starts, time.Now())
	if m.sickness == SlowSyncs || m.sickness == Starved { // These belong to the machine, and outlast a process.
		c.applySickness(m, true)
	}
	return nil
}

func (c *cluster) mustStart(m *machine) {
	if err := c.start(m); err != nil {
		c.fail("%s does not start: %v", m.name, err)
	}
}

func (c *cluster) kill(m *machine) {
	if m.running {
		c.checkNotEnded(m)
		c.site.Kill(m.name)
	}
	m.running, m.paused, m.hangs = false, false, false
	m.failing = false
	if m.sickness == ReadsHang || m.sickness == LogBlocked {
		c.cure(m)
	}
	if m.deleted { // The open files were all that was left.
		m.deleted = false
		c.site.Wipe(m.name)
	}
}

// settle waits until the verdict is required to be accurate.
func (c *cluster) settle() {
	c.crash()
	pass(settleTime)

	for _, m := range c.machines {
		if m.running && c.site.Ended(m.name) != nil {
			c.kill(m)
			pass(settleTime)
		}
	}
}

// checkNotEnded fails if m's member exited without being killed, unless its data directory was deleted.
func (c *cluster) checkNotEnded(m *machine) {
	if err := c.site.Ended(m.name); err != nil && !m.deleted {
		c.fail("the process of %s has ended: %v", m.name, err)
	}
}

func (c *cluster) setCut(from, to *machine, cut bool) {
	if from == to {
		return
	}
	c.site.SetCut(from.name, to.name, cut)
	c.cuts[[2]*machine{from, to}] = cut
}

// endpoints returns the operator's endpoints in a random order.
func (c *cluster) endpoints() (urls []string) {
	for _, i := range c.random.Perm(len(c.machines)) {
		if m := c.machines[i]; !m.delisted {
			urls = append(urls, c.url(m))
		}
	}
	return urls
}

// tidalctl runs a command, and returns its exit code and its output or, if it has none, its errors.
func (c *cluster) tidalctl(args ...string) (exit int, output string) {
	exit, out, errs := c.prepareTidalctl(args...)()
	if exit != exitcode.OK {
		return exit, out + errs
	}
	return exit, cmp.Or(out, errs)
}

// prepareTidalctl returns a function that runs a command, and may be called from another goroutine.
func (c *cluster) prepareTidalctl(args ...string) func() (exit int, stdout, stderr string) {
	streams, out, errs := iostreams.Test()
	env := map[string]string{contexts.EnvEndpoints: strings.Join(c.endpoints(), ","), "TIDALCTL_TOKEN_FILE": c.credentials.tokenFile}
	f := &ctl.Factory{IO: streams, Env: func(name string) string { return env[name] }, Transport: c.web}
	return func() (int, string, string) {
		exit := ctl.Run(c.t.Context(), f, verbs.All, args)
		return exit, out.String(), errs.String()
	}
}

// status returns what tidalctl status prints. If no member responds, the observer is empty.
func (c *cluster) status() (s kit.Judged) {
	exit, output := c.tidalctl("status", "-o", "json")
	if exit != exitcode.OK {
		return s
	}
	if err := json.Unmarshal([]byte(output), &s); err != nil {
		c.t.Fatalf("the status is not JSON: %v\n%s", err, output)
	}
	return s
}
