package member

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/bootstrap"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/testenv/simfs"
)

const labTick = 100 * time.Millisecond

// lab is a cluster of members on disks in memory, all driven by one thread: the replicas by their drivers,
// the duties by hand. Only raft's election timeouts are random.
type lab struct {
	// barriers: leaders give barriers, without which no closed replica is reseeded.
	barriers bool

	t      *testing.T
	now    time.Time
	steps  int
	nodes  []*node
	mail   []packet
	cut    map[[2]*node]bool
	policy membership.Policy
	// retention is that of every node; its zero value is the default.
	retention lifecycle.Retention

	// stopAt is called whenever a node has worked. When it returns true, everything stops until stopped is reset.
	stopAt  func() bool
	stopped bool

	noDigests bool // no member receives digests
	idle      bool // no change of the membership is looked at
	// restores has the options of the members that have a backup or old data, by name.
	restores map[string]bootstrap.RestoreOptions
	// manualBootstrap keeps members without a staged backup from creating a cluster.
	manualBootstrap bool

	led map[uint64]ident.MemberID // the leader of each term

	// lazy: disks and workers take their time, each its own, so that duties come between a message and what
	// becomes of it; and states are flushed again and again.
	lazy   bool
	rounds int

	filled int // items that fill has written
}

// node is one machine: a process runs on it, or none.
type node struct {
	lab   *lab
	name  string
	addr  string
	fs    *simfs.FS
	disks int

	dir     *datadir.Dir
	m       *Member // nil: it does not run
	drive   *Driver
	driver  *replica.Driver
	replica *replica.Replica
	life    int
	metrics *prometheus.Registry
	peers   map[ident.MemberID]peer.Peer
	greeted map[*node]int // life of each node whose stream is open
	report  bool
	// admitted is the response to its request to join; asking is that request.
	admitted *reconfig.Admission
	asking   *reconfig.Request

	// The apply worker, or the disk, hangs.
	noApply, noSync bool
	// broken: its disk fails, and its replica may stop for that.
	broken bool
	// keepsLog: it receives no release index, so it drops nothing that shards may need.
	keepsLog bool
	// It serves no snapshots at all, or none of its copies.
	noSnapshots, noCopies bool
	// mute: it cannot connect, but others can connect to it.
	mute bool
	// slow is called while it installs one chunk of an artifact; nil: not called. keeping: its maintainer is doing so.
	// fetched counts the artifacts that it has begun to install.
	slow    func()
	keeping bool
	fetched int
	// usage is what its disk says of its room, from the next start on; nil: what is so.
	usage  *vfs.DiskUsage
	manual bool // its reseeds wait for an operator
	// seeks: it looks for its cluster automatically, as a process does.
	seeks bool
	// joins: no file declares it, and its next start names these seeds.
	joins bool
	seeds []string
	// nonVoter: the file declares it as a non-voter.
	nonVoter bool
}

// newLab starts the cluster that declares these names.
func newLab(t *testing.T, names ...string) *lab {
	t.Helper()
	return newLabWith(t, lifecycle.Retention{}, names...)
}

// newLabWith is newLab with logs that are kept like this.
func newLabWith(t *testing.T, retention lifecycle.Retention, names ...string) *lab {
	t.Helper()
	l := leaderlessLab(t, retention, names...)
	l.leader()
	return l
}

// labEpoch is the time at which a lab begins.
var labEpoch = time.UnixMilli(1_700_000_000_000)

// leaderlessLab is newLabWith before the first election.
func leaderlessLab(t *testing.T, retention lifecycle.Retention, names ...string) *lab {
	t.Helper()
	l := &lab{t: t, now: labEpoch, cut: map[[2]*node]bool{}, policy: membership.DefaultPolicy(), retention: retention}
	l.bear(names...)
	return l
}

// bear starts the first members.
func (l *lab) bear(names ...string) {
	t := l.t
	t.Helper()
	for _, name := range names {
		l.nodes = append(l.nodes, l.machine(name))
	}
	for _, n := range l.nodes {
		n.start()
	}
	for range 10 {
		for _, n := range l.nodes {
			if n.driver == nil {
				if serves, err := n.drive.Seek(); err != nil {
					t.Fatal(err)
				} else if serves {
					n.open()
				}
			}
		}
	}
	t.Cleanup(func() {
		for _, n := range l.nodes {
			n.stop()
		}
	})
}

func (l *lab) machine(name string) *node {
	return &node{lab: l, name: name, addr: name + ":1", fs: simfs.New()}
}

func (l *lab) declared() []membership.Declared {
	var all []membership.Declared
	for i, n := range l.nodes {
		if slices.ContainsFunc(l.nodes[:i], func(o *node) bool { return o.name == n.name }) {
			continue // it is to take the place of the other one
		}
		all = append(all, membership.Declared{Name: n.name, GRPCAddr: n.name + ":1", HTTPAddr: n.name + ":2", NonVoter: n.nonVoter})
	}
	return all
}

func (n *node) start() {
	n.lab.t.Helper()
	n.make()
	n.begin()
}

// begin starts the member that make has made.
func (n *node) begin() {
	n.lab.t.Helper()
	var err error
	if n.drive, err = n.m.Drive(); err != nil {
		n.lab.t.Fatalf("%s: %v", n.name, err)
	}
	if n.dir.Member().ID != 0 {
		n.open()
	}
}

// make makes the member of a process that starts.
func (n *node) make() {
	n.lab.t.Helper()
	n.life++
	n.metrics = prometheus.NewRegistry()
	dir, err := datadir.Open(datadir.Options{Path: "/data", FS: n.fs, Name: n.name, FileID: func(string) (datadir.FileID, error) { return datadir.FileID{Inode: uint64(n.disks) + 1}, nil }})
	if err != nil {
		n.lab.t.Fatalf("%s: %v", n.name, err)
	}
	n.dir, n.peers, n.greeted = dir, map[ident.MemberID]peer.Peer{}, map[*node]int{}
	declared := n.lab.declared()
	if !slices.ContainsFunc(declared, func(d membership.Declared) bool { return d.Name == n.name }) {
		declared = append(declared, membership.Declared{Name: n.name, GRPCAddr: n.addr, HTTPAddr: n.name + ":2"})
	}
	if n.joins {
		declared = nil
	}
	fs := vfs.FS(n.fs)
	if n.usage != nil {
		fs = crowded{fs, n.usage}
	}
	n.m = New(Options{
		Dir: dir, DataDir: "/data", FS: fs, Connect: func(*Member) Network { return labPort{n} }, Name: n.name, GRPCAddr: n.addr, HTTPAddr: n.name + ":2", Declared: declared, Topology: [32]byte{1},
		Restore: n.lab.restores[n.name], ManualBootstrap: n.lab.manualBootstrap,
		Tick: labTick, HeartbeatTicks: 1, ElectionTicks: 10, SegmentBytes: 64 << 10, FirstSegmentBytes: 16 << 10, Foreground: true,
		Now: func() time.Time { return n.lab.now }, Journal: journal.New(journal.Options{}), Policy: n.lab.policy, Retention: n.lab.retention, ManualReseed: n.manual, Metrics: n.metrics,
		Join: JoinOptions{Remote: labRemote{n}, Seeds: n.seeds, NonVoter: n.nonVoter},
	})
}

// gauge returns the value of a metric, of the series that have these label values.
func (n *node) gauge(name string, labels ...string) (sum float64) {
	n.lab.t.Helper()
	all, err := n.metrics.Gather()
	if err != nil {
		n.lab.t.Fatal(err)
	}
	for _, family := range all {
		for _, m := range family.GetMetric() {
			has := func(value string) bool {
				return slices.ContainsFunc(m.GetLabel(), func(l *dto.LabelPair) bool { return l.GetValue() == value })
			}
			if family.GetName() == name && !slices.ContainsFunc(labels, func(value string) bool { return !has(value) }) {
				sum += m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
	}
	return sum
}

// crowded is a disk that others use too.
type crowded struct {
	vfs.FS
	usage *vfs.DiskUsage
}

func (d crowded) GetDiskUsage(string) (vfs.DiskUsage, error) { return *d.usage, nil }

// open drives the replica that takes part, if there is one.
func (n *node) open() {
	n.driver, n.replica = nil, nil
	if r := n.m.Participating(); r != nil {
		n.replica, n.driver = r, r.Drive()
	}
}

// stop ends the process; its disk stays.
func (n *node) stop() {
	if n.m == nil {
		return
	}
	if err := errors.Join(n.m.Stop(), n.dir.Close()); err != nil {
		n.lab.t.Errorf("stop %s: %v", n.name, err)
	}
	n.m, n.driver, n.replica = nil, nil, nil
}

// kill ends the process where it is; what it has written stays.
func (n *node) kill() {
	disk := n.fs.Clone()
	n.stop()
	n.fs = disk
}

// wipe gives the machine an empty disk.
func (n *node) wipe() {
	n.stop()
	n.fs, n.disks = simfs.New(), n.disks+1
}

func (n *node) id() ident.MemberID { return n.dir.Member().ID }

func (n *node) status() replica.Status { return n.replica.Status() }

// step is a tenth of a second.
func (l *lab) step() {
	l.t.Helper()
	l.now = l.now.Add(labTick)
	l.steps++
	for _, n := range l.nodes {
		if n.driver != nil {
			n.driver.Tick()
		}
		if n.m != nil && n.driver == nil && (n.m.phase() == PhaseJoining || n.seeks && n.m.phase() == PhaseWaiting) {
			if serves, err := n.drive.Seek(); err != nil {
				l.t.Fatal(err)
			} else if serves {
				n.open()
			}
		}
		if n.m != nil && l.steps%10 == 0 {
			if !n.keeping {
				n.keeping = true
				n.drive.Keep()
				n.keeping = false
			}
			n.report = true
			n.reportCopies()
			if n.m.Participating() != n.replica {
				n.open()
			}
			n.dialAll()
		}
	}
	for range 6 {
		if l.exchange(); l.stopped {
			return
		}
		l.oneLeaderATerm()
		for _, n := range l.nodes {
			if n.m != nil && !l.idle {
				n.drive.Duty()
				if n.m.removal.gone() != nil {
					n.driver, n.replica = nil, nil
				}
			}
		}
	}
}

// flush makes the state write what it has applied to the disk.
func (n *node) flush() {
	if g := n.m.sound(); g != nil {
		if _, err := g.Store.Flush(); err != nil {
			n.lab.t.Fatalf("%s: flush: %v", n.name, err)
		}
	}
}

func (l *lab) oneLeaderATerm() {
	l.t.Helper()
	if l.led == nil {
		l.led = map[uint64]ident.MemberID{}
	}
	for _, n := range l.nodes {
		if n.driver == nil {
			continue
		}
		s := n.status()
		if s.State != raft.StateLeader {
			continue
		}
		if led, ok := l.led[s.Term]; ok && led != n.id() {
			l.t.Fatalf("members %s and %s lead term %d", led, n.id(), s.Term)
		}
		l.led[s.Term] = n.id()
	}
}

// exchange lets all members work and deliver messages until there is nothing left to do.
func (l *lab) exchange() {
	rounds := 200
	if l.lazy {
		rounds = 1
	}
	for range rounds {
		l.rounds++
		busy := false
		for i, n := range l.nodes {
			n.noSync, n.noApply = n.noSync && !l.lazy || l.lazy && (l.rounds+i)%3 != 0, n.noApply && !l.lazy || l.lazy && (l.rounds+2*i)%5 != 0
			if l.lazy && n.driver != nil && l.rounds%16 == i {
				n.flush()
			}
			busy = n.work() || busy
			if l.stopAt != nil && l.stopAt() {
				l.stopAt, l.stopped = nil, true
				return
			}
		}
		mail := l.mail
		l.mail = nil
		for _, p := range mail {
			l.deliver(p)
		}
		if !busy && len(mail) == 0 {
			return
		}
	}
}

func (n *node) work() (busy bool) {
	if n.driver == nil {
		return false
	}
	busy = n.driver.Turn()
	if !n.noSync && len(n.driver.TakeAppends()) > 0 {
		busy = true
		if err := n.driver.Append(); err != nil && !n.broken {
			n.lab.t.Fatalf("%s: append: %v", n.name, err)
		}
	}
	if !n.noApply && len(n.driver.TakeApplies()) > 0 {
		busy = true
		if err := n.driver.Apply(); err != nil {
			n.lab.t.Fatalf("%s: apply: %v", n.name, err)
		}
	}
	if n.report {
		n.report = false
		for _, o := range n.lab.nodes {
			if o != n && o.greeted[n] == n.life && n.lab.open(n, o) {
				o.m.handler.Reported(n.id(), n.m.handler.Reports())
				if !n.lab.noDigests {
					o.m.handler.Digested(n.id(), n.m.handler.Digests())
				}
			}
		}
	}
	return busy
}

// until steps until what is wanted is so.
func (l *lab) until(what string, ok func() bool) {
	l.t.Helper()
	for range 600 {
		if ok() {
			return
		}
		l.step()
	}
	for _, n := range l.nodes {
		if n.m != nil && n.replica != nil {
			s := n.status()
			m, _ := n.m.Changes().Membership()
			l.t.Logf("%s: id %s, term %d, leader %s, commit %d, conf %v since %d, durable commit %d, roster %d, %+v",
				n.name, n.id(), s.Term, s.Leader, s.Commit, s.Conf, s.ConfIndex, s.DurableCommit, n.m.Roster().Version, m)
		}
	}
	l.t.Fatalf("not within a minute: %s", what)
}

// stopJoint runs until the configuration of one of these is joint, and then stops everything.
func (l *lab) stopJoint(of ...*node) (at *node) {
	l.t.Helper()
	l.stopAt = func() bool {
		for _, n := range of {
			if n.replica != nil && membership.Joint(n.status().Conf) {
				at = n
			}
		}
		return at != nil
	}
	l.until("the joint state", func() bool { return l.stopped })
	l.stopped = false
	return at
}

// run lets some time pass.
func (l *lab) run(d time.Duration) {
	for range d / labTick {
		l.step()
	}
}

// leading returns the leader of the highest term; nil: there is none.
func (l *lab) leading() (leader *node) {
	for _, n := range l.nodes {
		if n.replica == nil {
			continue
		}
		if s := n.status(); s.State == raft.StateLeader && s.ConfAsOf >= s.OwnFirst && (leader == nil || s.Term > leader.status().Term) {
			leader = n
		}
	}
	return leader
}

// leader returns the leader that a majority follows, once there is one.
func (l *lab) leader() *node {
	l.t.Helper()
	var leader *node
	l.until("a leader", func() bool {
		if leader = l.leading(); leader == nil {
			return false
		}
		q := membership.QuorumOf(leader.status().Conf, func(id ident.MemberID) bool {
			for _, n := range l.nodes {
				if n.replica != nil && n.id() == id {
					return n.status().Term == leader.status().Term && n.status().Leader == leader.id()
				}
			}
			return false
		})
		return q.Reached()
	})
	return leader
}

func (l *lab) node(name string) *node {
	for _, n := range l.nodes {
		if n.name == name {
			return n
		}
	}
	l.t.Fatalf("no machine %s", name)
	return nil
}

// other returns a machine that is not leader.
func (l *lab) other(leader *node) *node {
	for _, n := range l.nodes {
		if n != leader {
			return n
		}
	}
	l.t.Fatal("there is no other")
	return nil
}
