package member

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/aside"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/bootstrap"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/cluster/leadership"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/member/outage"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/cluster/recovery"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/replication/progress"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/replication/rollback"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/budget"
	"github.com/tidaldb/tidal/daemon/state/memory"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// Network is what a member needs of the transport. *peer.Network implements it.
type Network interface {
	lifecycle.Network
	// SetPeers replaces the dial table.
	SetPeers(peers []peer.Peer)
	// Probe asks the member at addr what it is.
	Probe(ctx context.Context, addr string, req peer.ProbeRequest) (peer.ProbeReply, error)
	// SendOutbox hands a delivery of an outbox to the leader at addr.
	SendOutbox(ctx context.Context, addr string, r peer.OutboxRequest) error
	// Report sends the result of Reports to every peer. It does not block.
	Report()
	// NotifyRemoval notifies the member at addr of its removal, and returns nil once that member has stored it.
	NotifyRemoval(ctx context.Context, addr string, r peer.RemovalNotice) error
}

// JoinOptions say how a member whose directory is empty finds a cluster that exists.
type JoinOptions struct {
	Seeds  []string // URLs of members of the cluster, any
	Rejoin bool     // be taken although a member of this name was removed
	// NonVoter asks for the role of a non-voter, and HoldShards for copies of shards in that role.
	NonVoter, HoldShards bool
	Remote               bootstrap.Remote // nil: a member can make a cluster, and not join one
}

// Options configures New. Every field without a remark is required.
type Options struct {
	Dir     *datadir.Dir // open; the member uses it, its owner closes it after Stop
	DataDir string       // its path, for messages
	FS      vfs.FS

	// Connect makes the member's end of the connections to its peers. New calls it with the member that it makes;
	// Connect may store that member, or its Handler, but must not call it yet.
	Connect func(*Member) Network

	Name     string
	GRPCAddr string // advertised
	HTTPAddr string // advertised

	// Declared are the members of the topology file in its order: names and addresses, no ids. It
	// holds this member too; empty: no file declares it, and it only ever joins.
	Declared []membership.Declared
	Topology [32]byte // digest of that list
	// Restore lets a new cluster begin with a backup. It may be zero.
	Restore bootstrap.RestoreOptions
	// Asides finds the directories that restores have left on this host. It may be nil.
	Asides func() []aside.Dir
	// Cluster and AwaitCalls are those of bootstrap.Options. Both may be zero.
	Cluster    ident.ClusterID
	AwaitCalls func(context.Context)
	// ManualBootstrap is bootstrap.Options.Manual.
	ManualBootstrap bool
	// Marker is bootstrap.Options.Marker.
	Marker func() string
	// Join is for a member that no file declares, whose Declared is empty, or that lost its disk.
	Join JoinOptions

	Tick           time.Duration // of the raft clock
	Beat           beat.Beat     // what everything that is done again and again keeps to; zero: one of its own
	HeartbeatTicks int
	ElectionTicks  int
	// StaysWhenSlow keeps a leader that is slow, and not stuck, from handing over.
	StaysWhenSlow bool
	// Probes measure the links to the other members. Zero: they are not measured.
	Probes progress.Probes
	// Distance returns that of the member at addr. nil: all are near.
	Distance func(addr string) peer.Distance

	// Sizes of the log's segments. 0: by the size of the disk, see segmentBytes, and the default of
	// package wal.
	SegmentBytes, FirstSegmentBytes int64
	CacheBytes                      int64        // see state.Options
	DerivedBytes                    int64        // for the caches of reads of all stores, see memory.NewBudget
	Reads                           *budget.Pool // to which work in the background gives way; it may be nil

	Retention lifecycle.Retention // may be zero
	Scrub     integrity.Pace      // may be zero
	Policy    membership.Policy   // zero: membership.DefaultPolicy

	// ManualReseed makes a pending reseed wait for Reseed, or for the next start. ReseedWindow is how long a
	// voter may stay closed for an install; 0: 30 s.
	ManualReseed bool
	ReseedWindow time.Duration

	// ReservedIndexes is how many log indexes a recovery skips; see recovery.Options. It may be zero.
	ReservedIndexes uint64

	// MaxDrift is how far the clock of a peer may be from this member's before an event reports it, and how far the
	// clock of a leader may be from those of most voters before another one leads. 0: 500 ms.
	MaxDrift time.Duration

	// QuorumTimeout is how long a write waits for a quorum. 0: 3 s.
	QuorumTimeout time.Duration

	// OutboxBytes bounds the writes that wait for the log to take them over; OutboxRetention is how long
	// the log remembers what it took over of a member that was removed. 0: the default of package outbox,
	// and 7 days.
	OutboxBytes     int64
	OutboxRetention time.Duration
	Rand            io.Reader // for what must be unique; nil: the operating system's

	// Foreground has nothing run beside the caller: see Drive.
	Foreground bool
	Limits     replica.Limits // may be zero

	// OnFatal is called, once, if this process should end so that another one can try: the disk failed before the
	// member was initialized. nil: not called.
	OnFatal func(error)
	// OnRemoved is called when this member has left its cluster permanently, and at every later start. It may be nil.
	OnRemoved func()

	// HoldUpgrade keeps the cluster from using capabilities that the release before lacks, until the upgrade is finalized.
	HoldUpgrade bool

	Version string
	Now     func() time.Time      // wall time, for status
	Clocks  Clocks                // nil: those that Now reads
	Logger  *slog.Logger          // nil: silent
	Metrics prometheus.Registerer // nil: kept, not exported
	Journal *journal.Journal      // gets the events of this member; nil: they are not kept
	// StoredCheckpoint returns the previous process's last Member.Checkpoint, or nil. It may be nil itself.
	StoredCheckpoint func() []byte
}

// ErrNotInitialized refuses a request to a member whose cluster does not exist yet.
var ErrNotInitialized = api.NewError(api.CodeNotReady, "the cluster is not initialized yet")

// ErrJoining refuses a request to a member that is not one of its cluster's yet.
var ErrJoining = api.NewError(api.CodeNotReady, "this member has not joined its cluster yet")

// Member is one member: its parts, and what connects them. Its methods are safe for concurrent use.
type Member struct {
	*AddressBook        // the members of the cluster, and where each is reached
	*Local              // the replica of this member, and its data
	*clocks             // of the voters, and the time of the log
	*recovery.Recoverer // continues a cluster that lost its majority

	opts    Options
	log     *slog.Logger
	started time.Time
	net     Network

	handler    *Handler // of what other members send
	prober     *prober  // asks them what they are
	seeker     *bootstrap.Seeker
	removal    *removal
	changes    *reconfig.Coordinator
	leadership *leadership.Leadership
	monitor    *progress.Monitor
	copies     *copies.Manager
	space      *space.Space
	freeing    atomic.Bool // see Status.Freeing
	budget     *memory.Budget
	indexer    *indexer
	warmer     *warmer
	overdue    overdue
	asides     asides
	recorded   rosters
	outages    outages
	commits    *outage.Tracker
	activation *activation
	delivery   *delivery // set by Start, before any peer or client reaches this member
	data       *lifecycle.Metrics

	connecting sync.Mutex // held while the peer table changes

	ready atomic.Bool // apart from warming; sticky until the replica is opened again

	life context.Context // of what Start began; before that, and where nothing runs beside the caller, it never ends
	stop context.CancelFunc
	done sync.WaitGroup
}

// New makes a member of an open data directory. It starts nothing, but the member is complete: a peer's
// handshake may arrive from now on.
func New(o Options) *Member {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Journal == nil {
		o.Journal = journal.New(journal.Options{})
	}
	if o.Beat == (beat.Beat{}) {
		o.Beat = beat.New()
	}
	if o.OnRemoved == nil {
		o.OnRemoved = func() {}
	}
	o.MaxDrift = cmp.Or(o.MaxDrift, 500*time.Millisecond)
	if o.Distance == nil {
		o.Distance = func(string) peer.Distance { return peer.Distance{} }
	}
	if started := o.Now(); o.Clocks == nil {
		o.Clocks = func() (time.Duration, time.Time) {
			now := o.Now()
			return now.Sub(started), now
		}
	}
	m := &Member{opts: o, log: o.Logger, started: o.Now(), life: context.Background()}
	self := func() ident.MemberID { return o.Dir.Member().ID }
	m.AddressBook = &AddressBook{
		dir: o.Dir, grpcAddr: o.GRPCAddr, httpAddr: o.HTTPAddr, declared: o.Declared, contacts: reconfig.NewContacts(), now: o.Now, log: m.log,
		capabilities: ident.Supported,
	}
	if cached, err := membership.DecodeRoster(o.Dir.RosterCache()); err == nil {
		m.cachedAtStart = cached.Version
	}
	m.commits = outage.NewTracker(m.instant())
	if self() != 0 {
		m.outages.restartedAt = m.started
	}
	if o.HoldUpgrade {
		m.capabilities |= ident.CapHold
	}
	m.Local = &Local{joining: func() bool { return m.seeker.Joining() }}
	m.Local.begin(PhaseWaiting)
	m.clocks = &clocks{read: o.Clocks, maxDrift: o.MaxDrift, book: m.AddressBook, self: self, journal: o.Journal}
	m.clocks.mu.peers = map[ident.MemberID]clockNote{}
	m.removal = &removal{dir: o.Dir, now: o.Now, journal: o.Journal, poke: func() { m.changes.Poke() }}
	m.prober = &prober{topology: o.Topology, dir: o.Dir, book: m.AddressBook, distance: o.Distance}
	m.prober.unaskable = func(id ident.MemberID) bool { return m.monitor.Judged().Unaskable(id) }
	m.space = space.New(space.Options{FS: o.FS, Path: o.DataDir, Logger: m.log, Metrics: o.Metrics})
	m.data = lifecycle.NewMetrics(o.Metrics)
	m.overdue.export(o.Metrics)
	m.asides.find = o.Asides
	m.asides.refresh()
	m.monitor = m.newMonitor()
	m.leadership = leadership.New(leadership.Options{
		Monitor: m.monitor, StaysWhenSlow: o.StaysWhenSlow,
		Self: self, Roster: m.Roster, Participating: m.participating, Connected: func() []ident.MemberID { return m.handler.connected.all() },
		Clocks: func() leadership.Clocks { return m.voters() }, Probe: m.prober.members, Space: m.space,
		Connect: o.Probes.Connect, Distance: o.Distance,
		Tick: o.Tick, ElectionTicks: o.ElectionTicks, Beat: o.Beat, Now: o.Now, Logger: m.log, Journal: o.Journal, Metrics: o.Metrics,
	})
	m.activation = &activation{local: m.Local, book: m.AddressBook}
	m.indexer = &indexer{leads: m.leadership.Leads, disk: m.space.Now, log: m.log}
	m.budget = memory.NewBudget(o.DerivedBytes)
	m.warmer = m.newWarmer()
	m.copies = m.newCopies()
	if o.Metrics != nil {
		o.Metrics.MustRegister(m.budget)
	}
	m.Recoverer = recovery.New(recovery.Options{
		Dir: o.Dir, DataDir: o.DataDir, FS: o.FS, Replica: m.Replica, Maintainer: m.maintainer, Copies: m.copies,
		Located: func(r membership.Roster) membership.Roster { return r.AsSaid(m.contacts.Seen()) }, Probe: m.prober.membersPatiently,
		ReservedIndexes: o.ReservedIndexes, Now: o.Now, Journal: o.Journal,
	})
	m.changes = m.newCoordinator()
	m.handler = &Handler{
		handshakes: handshakes{
			version: o.Version, process: drawProcess(), topology: o.Topology,
			dir: o.Dir, book: m.AddressBook, local: m.Local, removal: m.removal, changes: m.changes,
			rollback: rollback.New(rollback.Options{File: o.Dir, EntryTerm: m.entryTerm, Logger: m.log}), space: m.space, journal: o.Journal,
		},
		contacts: m.contacts, copies: m.copies, leadership: m.leadership, monitor: m.monitor, now: o.Now,
	}
	m.net = o.Connect(m)
	m.prober.net = m.net
	m.seeker = m.newSeeker()
	m.handler.seeker = m.seeker
	return m
}

// drawProcess names a start of this process; never 0.
func drawProcess() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return binary.LittleEndian.Uint64(b[:]) | 1
}

// newSeeker makes what finds, makes or joins the cluster of this member.
func (m *Member) newSeeker() *bootstrap.Seeker {
	o := m.opts
	logs := lifecycle.Options{
		FS: o.FS, Space: m.space, SegmentBytes: o.SegmentBytes, FirstSegmentBytes: o.FirstSegmentBytes, Foreground: o.Foreground, Logger: m.log,
	}
	return bootstrap.New(bootstrap.Options{
		Dir: o.Dir, DataDir: o.DataDir, FS: o.FS, Name: o.Name, GRPCAddr: o.GRPCAddr, HTTPAddr: o.HTTPAddr,
		Declared: o.Declared, Topology: o.Topology, Restore: o.Restore, Capabilities: m.capabilities, Cluster: o.Cluster, AwaitCalls: o.AwaitCalls,
		Manual: o.ManualBootstrap, Marker: o.Marker,
		Seeds: o.Join.Seeds, Rejoin: o.Join.Rejoin, NonVoter: o.Join.NonVoter, HoldShards: o.Join.HoldShards, Remote: o.Join.Remote,
		Probe: m.prober.probePatiently, Others: m.Others, Opened: m.net.Opened, Maintainer: m.newMaintainer, Serve: m.serve,
		AskErasures: m.prober.askErasures, FetchShard: m.prefetchCopy, LogOptions: logs.LogOptions,
		Leave: m.removal.store, Gone: func() bool { return m.removal.gone() != nil },
		Fatal: func(err error) {
			if o.OnFatal != nil {
				o.OnFatal(err)
			}
		},
		Foreground: o.Foreground, Go: m.done.Go, Now: o.Now, Logger: m.log, Journal: o.Journal,
	})
}

// newCoordinator makes what carries out changes of the membership while this member leads.
func (m *Member) newCoordinator() *reconfig.Coordinator {
	o, policy := m.opts, m.opts.Policy
	if policy == (membership.Policy{}) {
		policy = membership.DefaultPolicy()
	}
	return reconfig.New(reconfig.Options{
		Contacts: m.contacts, Monitor: m.monitor, Self: o.Dir.Member, Said: m.said, Applied: m.appliedRoster, Replica: m.serving,
		Probe: m.prober.members, DiskFull: func() bool { return m.space.Now().Full }, Successors: m.leadership.Successors, Unverified: m.unverified, Copies: m.copies,
		NotifyRemoval: func(ctx context.Context, addr string, r peer.RemovalNotice) error {
			return m.net.NotifyRemoval(ctx, addr, r)
		},
		BeforeReconcile: func() {
			m.carryOutRemoval()
			m.connect()
			m.AddressBook.store()
		},
		Policy: policy, Patience: m.leadership.Patience(), Handover: 2 * time.Duration(o.ElectionTicks) * o.Tick,
		QuorumTimeout: cmp.Or(o.QuorumTimeout, defaultQuorumTimeout),
		Beat:          o.Beat, Foreground: o.Foreground, Now: o.Now, Logger: m.log, Journal: o.Journal, Metrics: o.Metrics,
	})
}

// newMaintainer makes the maintainer of this member's data, unless it has one. REQUIRES: it has an id in its cluster.
//
// A learner that expires while it receives its first data gets another id: what it received is of no use then.
func (m *Member) newMaintainer() *lifecycle.Maintainer {
	id, former := m.opts.Dir.Member(), m.maintainer()
	if former != nil && former.Self() == id.ID {
		return former
	}
	if former != nil {
		if err := former.Close(); err != nil {
			m.log.Warn("replica not closed cleanly", slog.Any("err", err))
		}
	}
	o, roles := m.opts, recordRoles(m.opts.Journal, m.AddressBook, &m.outages.sawElection)
	k := lifecycle.New(lifecycle.Options{
		Dir: o.Dir, FS: o.FS, Network: m.net, Cluster: others{m.AddressBook, m.prober, m}, Name: o.Name, GRPCAddr: o.GRPCAddr, Self: id.ID, ClusterID: id.Cluster,
		Tick: o.Tick, Beat: o.Beat, HeartbeatTicks: o.HeartbeatTicks, ElectionTicks: o.ElectionTicks, Limits: o.Limits,
		Space: m.space, SegmentBytes: o.SegmentBytes, FirstSegmentBytes: o.FirstSegmentBytes, CacheBytes: o.CacheBytes, Budget: m.budget, Reads: o.Reads,
		Retention: o.Retention, Scrub: o.Scrub,
		ManualReseed: o.ManualReseed, ReseedWindow: o.ReseedWindow,
		OnOpen: m.opened, Copies: m.copies, ShardCopies: o.Policy.ShardCopies,
		Observe: replica.Observer{
			OnRole: func(r consensus.Role, why api.Succession) {
				roles(r, why)
				m.changes.Poke() // a new leader may have capabilities to activate
				m.copies.Poke()  // a replica was opened
			},
			OnRoster: m.applyRoster, OnDeliver: m.delivery.applied, OnPlacement: m.copies.Expect,
			OnConf: func() {
				m.net.Report()
				m.changes.Poke()
			},
		},
		Foreground: o.Foreground, Now: o.Now, LogTime: m.StampTime, Logger: m.log, Journal: o.Journal, Registry: o.Metrics, Metrics: m.data,
	})
	m.Local.setMaintainer(k)
	return k
}

// others is what the maintainer of this member's data must know of the other members. It implements lifecycle.Cluster.
type others struct {
	*AddressBook // Roster and Others
	*prober      // Probe
	m            *Member
}

func (o others) Hello() peer.Hello { return o.m.handler.SelfHello() }

func (o others) Successor(ctx context.Context, s replica.Status) ident.MemberID {
	return o.m.leadership.ForReseed(ctx, s)
}

// Start opens the replica of an initialized member, or begins to look for the cluster of a fresh one, and returns.
func (m *Member) Start() error {
	if err := m.openOutbox(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	m.life, m.stop = ctx, cancel
	b := m.opts.Beat
	m.done.Go(func() { m.delivery.run(ctx, b) })
	m.done.Go(func() { m.clocks.run(ctx, b) })
	m.done.Go(func() {
		m.space.Run(ctx, b, func() {
			m.passRoom()
			m.requestRoom()
		})
	})
	m.done.Go(func() { m.runReclaim(ctx) })
	m.done.Go(func() { m.watchErasures(ctx) })
	m.done.Go(func() { m.indexer.run(ctx, b) })
	m.done.Go(func() { (&trainer{leads: m.leadership.Leads, log: m.log}).run(ctx, b) })
	m.done.Go(func() { m.warmer.run(ctx, b) })
	m.done.Go(func() { m.monitor.Run(ctx) })
	m.done.Go(func() { m.watchOutages(ctx) })
	restarted := m.opts.Dir.Member().ID != 0
	m.done.Go(func() { m.watchCommits(ctx, restarted) })
	m.done.Go(func() { m.leadership.Run(ctx) })
	m.done.Go(func() { m.leadership.RunBandwidthTests(ctx) })
	m.done.Go(func() { m.changes.Run(ctx) })
	m.done.Go(func() { m.handler.rollback.Run(ctx) })
	m.done.Go(func() { m.copies.Run(ctx) })
	m.opts.Journal.Add(journal.Started{Boot: m.opts.Dir.Member().BootEpoch, Version: m.opts.Version})
	if removed, err := m.findRemoval(); removed || err != nil {
		return err
	}
	if id := m.opts.Dir.Member(); id.ID != 0 {
		return m.seeker.Resume(ctx, id)
	}
	return m.seeker.Start(ctx)
}

// Stop closes the replica and waits for everything that Start began. It is idempotent.
func (m *Member) Stop() error {
	if m.stop != nil {
		m.stop()
	}
	m.done.Wait()
	var errs []error
	if k, _ := m.Local.end(PhaseStopped); k != nil {
		errs = append(errs, k.Close())
	}
	errs = append(errs, m.copies.Close())
	if m.delivery != nil {
		errs = append(errs, m.delivery.box.Close())
	}
	return errors.Join(errs...)
}

// Handler handles what other members send to this one.
func (m *Member) Handler() *Handler { return m.handler }

// Changes carries out changes of the membership, if this member leads.
func (m *Member) Changes() *reconfig.Coordinator { return m.changes }

// Leadership transfers the leadership where Raft does not.
func (m *Member) Leadership() *leadership.Leadership { return m.leadership }

// Copies are the copies of shards that this member holds.
func (m *Member) Copies() *copies.Manager { return m.copies }

// Budget is the memory that the caches of reads of all stores share.
func (m *Member) Budget() *memory.Budget { return m.budget }

// Invite gives seeds to a member that belongs to no cluster yet, in place of earlier ones. It returns false if the
// member already belongs to a cluster and needs none.
func (m *Member) Invite(req api.SeedRequest) (accepted bool, err error) {
	if p := m.phase(); p != PhaseWaiting && p != PhaseJoining {
		return false, nil
	}
	err = m.seeker.Invite(req)
	return err == nil, err
}

// TrySeeds is the dry run of Invite. It returns no checks if this member belongs to a cluster.
func (m *Member) TrySeeds(ctx context.Context, req api.SeedRequest) []api.Check {
	if p := m.phase(); p != PhaseWaiting && p != PhaseJoining {
		return nil
	}
	return m.seeker.Try(ctx, req)
}

// Reach returns an error unless this member can connect to a candidate at the address that it advertises.
func (m *Member) Reach(ctx context.Context, c membership.Candidate) error {
	reply, err := m.prober.probePatiently(ctx, c.GRPCAddr)
	if err == nil && reply.Incarnation != c.Incarnation {
		return fmt.Errorf("another process responds there, as %s", reply.Name)
	}
	return err
}

// opened takes from the state what this member goes by, before its replica opens.
func (m *Member) opened(store *state.Store) error {
	view := store.NewView()
	defer view.Close()
	roster, err := apply.Roster(view)
	if err != nil {
		return err
	}
	placement, err := apply.Placement(view)
	if err != nil {
		return err
	}
	if placement.Version > 0 {
		m.copies.Expect()
	}
	m.applyRoster(store.Position().Applied.Index, roster)
	m.ready.Store(false) // the state may be far behind, as after a start
	m.warmer.reopened(store)
	return m.delivery.opened(view)
}

// serve opens the replica, whose state must satisfy verify; nil: any will do. createdNow says that its data was made in
// this boot. What looks after it ends with ctx.
func (m *Member) serve(ctx context.Context, id datadir.Member, createdNow bool, verify func(*state.Store) error) {
	m.copies.EndPrefetch()
	k := m.newMaintainer()
	k.Open(verify)
	m.copies.Poke() // Other members may be waiting for restored shards.
	m.connect()
	k.Start(ctx)
	m.Local.begin(PhaseServing)
	m.seeker.Found()
	if first := createdNow && id.ID == bootstrap.FirstMember || m.Roster().Alone(id.ID); !first {
		return
	}
	m.leadership.First()
	if !m.opts.Foreground {
		m.done.Go(func() {
			defer beat.Hurry()() // After a restore, the first election waits for this member to send its data.
			m.leadership.RunFirst(ctx)
		})
	}
}

// applyRoster is the one place where an applied roster takes effect: it determines the connections to peers, the
// members that are accepted, and whose reports are kept. The replica calls it in log order, with an index at or after
// that of the record; at the start it is called once with the roster of the state.
func (m *Member) applyRoster(index uint64, r membership.Roster) {
	was := m.AddressBook.apply(index, r)
	m.clocks.follow(r)
	m.handler.follow(r)
	// The first data of a new member may be older than its admission.
	if _, admitted := r.Member(m.opts.Dir.Member().ID); admitted || was.Version != 0 {
		m.recorded.record(m.opts.Journal, r, m.AddressBook.oldVersion())
	}
	m.connect()
	m.changes.Poke()
}

// connect connects this member to its peers. While the replica is being opened it changes nothing: peers judge the disk
// of this member by the position in its handshake, which is not known yet.
func (m *Member) connect() {
	m.connecting.Lock()
	defer m.connecting.Unlock()
	if m.removal.gone() != nil {
		m.net.SetPeers(nil)
	} else if k := m.maintainer(); k == nil || k.Current() != nil {
		m.net.SetPeers(m.AddressBook.peers())
	}
}

// passRoom passes the free space of the disk to the replica.
func (m *Member) passRoom() { m.setRoom(m.space.Now().RoomBeside(m.copies.LagBytes())) }

// Disk returns the disk of the data directory, as last measured.
func (m *Member) Disk() space.Disk { return m.space.Now() }
