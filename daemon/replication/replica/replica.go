// Package replica carries out the effects of the consensus machine: it appends frames, applies runs, sends messages,
// ticks, combines the writes of clients into entries, and answers them. It makes no decision about consensus.
//
// Guarantees:
//
//   - Persist before speak: a frame is handed back to the machine only after a sync that covers it, and a changed
//     term or vote is in the votes before it is in the log. The loop checks this.
//   - Fail closed: after an error of the log, the votes, the state or the machine, nothing is sent, appended, applied
//     or acknowledged until the replica is opened again.
//   - Every caller gets one of three results: done, nothing happened, unknown.
//   - Every queue is bounded, and refuses new work when it is full.
//
// Callers: lifecycle opens, starts and closes replicas; data reads and writes through them; reconfig proposes rosters.
// Goroutines, queues and the crash analysis are in DESIGN.md.
package replica

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/wal"
)

// Log is the log of the group. *wal.Log implements it.
type Log interface {
	consensus.Log
	// Append writes the frames with one write and, if sync is set, makes them and everything before
	// them durable. An error is final.
	Append(frames []wal.Frame, sync bool) error
}

// Votes remember terms and votes beside the log, so that they survive its replacement.
// *datadir.Dir implements it.
type Votes interface {
	Vote(g ident.GroupID) datadir.Vote
	// SetVote is durable when it returns. An error is final.
	SetVote(g ident.GroupID, v datadir.Vote) error
}

// Store is the state of the group. *state.Store implements it.
type Store interface {
	Position() state.Position
	NewView() *state.View
	FlushedIndex() uint64
	Flush() (uint64, error)
	// StopWaiting makes Apply return state.ErrStopped instead of waiting for disk space.
	StopWaiting()
}

// Applier turns committed entries into state. *apply.Machine implements it.
type Applier interface {
	// Apply puts the runs into state, all or none, and fills in their outcomes. An error is final.
	Apply(runs []*apply.Run) error
	// Rest is called periodically, from another goroutine, so that an idle Applier can release its caches.
	Rest()
}

// Network carries messages to peers. *peer.Network implements it.
type Network interface {
	// Send never blocks; what it cannot take it drops. It does not keep the slice.
	Send(g ident.GroupID, msgs []*pb.Message)
}

// Observer has functions that the replica calls when something happens. Any of them may be nil. They are called in
// order, from goroutines of the replica; they must return soon and must not call Close.
type Observer struct {
	// OnRole gets each new role and, if it is known, the reason why that role's leader leads.
	OnRole func(consensus.Role, api.Succession)
	// OnRoster is called in log order, before messages go out under it, with an index that the roster is
	// that of the state at.
	OnRoster func(index uint64, r membership.Roster)
	// OnPlacement is called when a View shows another placement of shards.
	OnPlacement func()
	OnConf      func()                 // the configuration in force is in state here, and its commit on the disk
	OnChecks    func([]*apply.Check)   // likewise
	OnDeliver   func([]apply.Delivery) // in log order, when a View shows it
	OnReseed    func(consensus.Reseed) // the leader has compacted what this replica needs
	OnStage     func([]ident.MemberID) // peers that need an artifact; each ends with SnapDone
	OnFail      func(error)            // a *FailedError; once of StageState, and once of another stage, before a caller gets the error
}

// Limits bounds what a replica holds. 0 means the default.
type Limits struct {
	QueueBytes      int64 // client writes admitted and not proposed; 32 MiB
	EntryBytes      int   // payload of one entry of client writes; 1 MiB
	InflightBatches int   // entries of client writes proposed and not answered; 4
	WaiterBytes     int64 // callers that wait otherwise, 256 bytes each; 4 MiB
	ReceiveBytes    int64 // peer messages received and not stepped; 64 MiB
	FlushBytes      int64 // payload applied and not flushed; 64 MiB
	Consensus       consensus.Limits
}

// Options configures Open. Fields without a remark are required.
type Options struct {
	Group ident.GroupID // 0 is a group too
	Self  ident.MemberID

	// The parts, open. Their owner closes them after the replica.
	Log       Log
	Recovered wal.Recovered
	Votes     Votes
	State     Store
	Apply     Applier
	Net       Network

	// Replaced estimates the bytes of the stored items that a write deletes or replaces. It must be safe for concurrent use. nil: none.
	Replaced func(write []byte) int

	Tick           time.Duration // of the raft clock
	Beat           beat.Beat     // the timer of its ticks; zero: a separate one
	ElectionTicks  int           // 0: 10
	HeartbeatTicks int           // 0: 1

	// MaxEntryBytes is how many bytes of entries the replica accepts from leaders until it is closed. Afterwards it acts as if its disk
	// were exhausted. It is for a replica that can neither apply nor drop its entries. 0: there is no limit.
	MaxEntryBytes int64

	Name       func(ident.MemberID) string // of a member, for errors; nil: its id
	FlushEvery time.Duration               // state is flushed at least this often; 0: 30 s
	Now        func() time.Time            // wall time, for status; nil: time.Now
	// LogTime is the time of the log, from which entries get their stamps; last is the newest one. nil: Now.
	LogTime func(last ident.Stamp) (time.Time, ident.Doubt)
	Observe Observer              // may be zero
	Limits  Limits                // may be zero
	Logger  *slog.Logger          // nil: silent
	Metrics prometheus.Registerer // nil: kept, not exported
}

func (o Options) withDefaults() (Options, error) {
	switch {
	case o.Self == 0:
		return o, errors.New("replica: Self is required")
	case o.Log == nil || o.Votes == nil || o.State == nil || o.Apply == nil || o.Net == nil:
		return o, errors.New("replica: Log, Votes, State, Apply and Net are required")
	case o.Tick <= 0:
		return o, fmt.Errorf("replica: Tick %s is not positive", o.Tick)
	}
	if o.Beat == (beat.Beat{}) {
		o.Beat = beat.New()
	}
	if o.FlushEvery == 0 {
		o.FlushEvery = 30 * time.Second
	}
	if o.Name == nil {
		o.Name = ident.MemberID.String
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.LogTime == nil {
		o.LogTime = func(ident.Stamp) (time.Time, ident.Doubt) { return o.Now(), ident.Exact }
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	l := &o.Limits
	orDefault(&l.QueueBytes, 32<<20)
	orDefault(&l.EntryBytes, 1<<20)
	orDefault(&l.InflightBatches, 4)
	orDefault(&l.WaiterBytes, 4<<20)
	orDefault(&l.ReceiveBytes, 64<<20)
	orDefault(&l.FlushBytes, 64<<20)
	return o, nil
}

func orDefault[T int | int64](v *T, d T) {
	if *v == 0 {
		*v = d
	}
}

// Replica is one open replica: what callers ask of it, and the parts that carry it out. Its methods are safe for
// concurrent use.
type Replica struct {
	*shared
	Inputs // what its owner and its peers report

	loop   loop
	append appender
	apply  applier

	waiters waiters
	writes  sync.Pool // of *write

	done sync.WaitGroup // every goroutine
}

// Open checks that log, votes and state belong together and makes the replica, which does nothing
// before Start. It fails with a *consensus.BootError or a *VotesBehindError where they do not.
func Open(opts Options) (*Replica, error) {
	opts, err := opts.withDefaults()
	if err != nil {
		return nil, err
	}
	vote := opts.Votes.Vote(opts.Group)
	hs, err := withVote(opts.Recovered.HardState, vote)
	if err != nil {
		return nil, fmt.Errorf("open replica of group %s: %w", opts.Group, err)
	}
	var nonce [8]byte
	if _, err := rand.Read(nonce[:]); err != nil {
		return nil, fmt.Errorf("open replica of group %s: draw a nonce: %w", opts.Group, err)
	}
	pos := opts.State.Position()
	machine, err := consensus.New(consensus.Options{
		ID:             opts.Self,
		Log:            opts.Log,
		HardState:      hs,
		Applied:        pos.Applied,
		Conf:           pos.Conf,
		ElectionTicks:  opts.ElectionTicks,
		HeartbeatTicks: opts.HeartbeatTicks,
		Nonce:          binary.LittleEndian.Uint64(nonce[:]),
		Limits:         opts.Limits.Consensus,
		Logger:         opts.Logger,
	})
	if err != nil {
		return nil, fmt.Errorf("open replica of group %s: %w", opts.Group, err)
	}
	x := newShared(opts, pos.Applied.Index)
	r := &Replica{
		shared: x, Inputs: Inputs{x}, waiters: waiters{limit: opts.Limits.WaiterBytes},
		loop:   loop{shared: x, machine: machine, pending: map[consensus.Token]*batch{}},
		append: appender{shared: x, vote: vote},
		apply:  applier{shared: x, flush: make(chan struct{}, 1)},
	}
	r.writes.New = func() any { return &write{done: make(chan struct{}, 1)} }
	r.durable.last = opts.Recovered.Last
	if err := r.loop.clock.recover(opts.Log, pos); err != nil {
		return nil, fmt.Errorf("open replica of group %s: %w", opts.Group, err)
	}
	r.loop.stampAtOpen = r.loop.clock.Last()
	r.metrics = newMetrics(opts.Metrics, opts.Group, r)
	r.loop.publish()
	return r, nil
}

// Start starts the replica. It is called once, and not after Close.
func (r *Replica) Start() {
	r.done.Go(r.loop.run)
	r.done.Go(r.append.run)
	r.done.Go(r.apply.run)
	r.done.Go(r.apply.runFlush)
}

// Close ends every goroutine of the replica and answers all waiting callers. It is idempotent.
func (r *Replica) Close() error {
	r.halt()
	r.opts.State.StopWaiting()
	r.done.Wait()
	r.loop.end()
	r.metrics.unregister()
	return nil
}

// Load returns how many entries with writes of clients were answered so far, how long that took from their
// proposal, added up, and how many are proposed and not answered. On a follower, syncs of such entries count instead.
func (r *Replica) Load() (answered uint64, took time.Duration, waiting int) {
	return uint64(r.load.answered.Load()), time.Duration(r.load.took.Load()), int(r.load.waiting.Load())
}

// View returns a consistent view of state. The caller closes it.
func (r *Replica) View() *state.View { return r.opts.State.NewView() }

// Entries returns the log entries in [lo, hi), at least one, up to maxBytes; raft.ErrCompacted if lo is below
// FirstIndex. The caller knows that they are committed.
func (r *Replica) Entries(lo, hi, maxBytes uint64) ([]*pb.Entry, error) {
	return r.opts.Log.Entries(lo, hi, maxBytes)
}

// FirstIndex returns the index of the first entry of the log.
func (r *Replica) FirstIndex() uint64 { return r.opts.Log.FirstIndex() }

// withVote returns the log's hard state with the term and vote of the votes, which are written first
// and so never behind: ahead after a crash between the two, and after the log was replaced.
func withVote(hs *pb.HardState, v datadir.Vote) (*pb.HardState, error) {
	log := datadir.Vote{Term: hs.GetTerm(), Vote: hs.GetVote()}
	if !v.Covers(log) {
		return nil, &VotesBehindError{Log: log, Votes: v}
	}
	return &pb.HardState{Term: new(v.Term), Vote: new(v.Vote), Commit: new(hs.GetCommit())}, nil
}
