// Package lifecycle keeps the replica of this member together with its data on the disk: it opens them, closes
// them, quarantines a replica whose data must not be served, and replaces that data with a snapshot of another
// member. If only the disk has failed, it first tries the data that is there.
//
//	open → [quarantine] → fetch a snapshot → close → install → open
//	open → quarantine after a failure of the disk → close → open
//
// Guarantees: a replica is opened only from the generation of data that the marker names. A quarantine is on the disk
// before it is reported. Old data is deleted only after the new data was opened and verified.
//
// Package member has one Maintainer while it belongs to a cluster, and package ops shows its Status.
package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/budget"
	"github.com/tidaldb/tidal/daemon/state/memory"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/wal"
)

// Network sends what a maintainer asks of other members. *peer.Network implements it.
type Network interface {
	replica.Network
	// FetchSnapshot asks the member at addr for a snapshot; the stream is nil if none is needed.
	FetchSnapshot(ctx context.Context, addr string, r peer.SnapshotRequest) (peer.SnapshotHeader, *peer.SnapshotStream, error)
	// Barrier asks the leader at addr for the last index of its log that this member may have acknowledged.
	Barrier(ctx context.Context, addr string, r peer.BarrierRequest) (peer.BarrierReply, error)
	// Permit asks the leader at addr whether a voter may close its replica to have its data replaced.
	Permit(ctx context.Context, addr string, r peer.PermitRequest) (peer.PermitReply, error)
	// ReadLog asks the member at addr for applied entries of its log.
	ReadLog(ctx context.Context, addr string, r peer.LogRequest) (peer.LogReply, error)
	// Opened notifies a peer that the replica was opened again. It does not block.
	Opened(to ident.MemberID, groups []peer.GroupPosition)
}

// Cluster is what a maintainer must know of the other members. A maintainer calls it without holding a lock.
type Cluster interface {
	Roster() membership.Roster
	// Others lists every other member that this one knows, even if no replica is open.
	Others() []membership.Member
	// Hello is how this member introduces itself.
	Hello() peer.Hello
	// Probe asks the member at addr what it is.
	Probe(ctx context.Context, addr string) (peer.ProbeReply, error)
	// Followers asks members whether they follow this one, the leader, and returns those that do.
	Followers(ctx context.Context, ids []ident.MemberID) map[ident.MemberID]bool
	// Successor returns the voter that should lead while this member, the leader, gets a reseed; 0: there is none.
	Successor(ctx context.Context, s replica.Status) ident.MemberID
}

// Options configures New. Every field without a remark is required.
type Options struct {
	Dir     *datadir.Dir
	FS      vfs.FS
	Network Network
	Cluster Cluster

	Name      string // of this member
	GRPCAddr  string // advertised
	Self      ident.MemberID
	ClusterID ident.ClusterID

	Tick           time.Duration // of the raft clock
	Beat           beat.Beat
	HeartbeatTicks int
	ElectionTicks  int
	Limits         replica.Limits // may be zero

	Space  *space.Space // the free space of the disk
	Copies Copies       // of shards
	// ShardCopies is the setting shards.copies; 0: its default.
	ShardCopies int
	// Sizes of the log's segments. 0: by the size of the disk, and the default of package wal.
	SegmentBytes, FirstSegmentBytes int64
	CacheBytes                      int64          // see state.Options
	Budget                          *memory.Budget // see state.Options
	Reads                           *budget.Pool   // likewise
	Retention                       Retention      // may be zero
	Scrub                           integrity.Pace // may be zero

	// ManualReseed: a reseed begins only when an operator orders it, or when the process starts.
	ManualReseed bool
	ReseedWindow time.Duration // for which a voter may be closed for an install; 0: 30 s

	// OnOpen is called with the state whenever it was opened, before its replica is.
	OnOpen func(*state.Store) error
	// Observe gets what the replica reports. The maintainer itself handles what is about its data: OnReseed, OnChecks,
	// OnStage and OnFail.
	Observe replica.Observer

	// Foreground: the maintainer starts no goroutines, and its caller has to call Round.
	Foreground bool
	Now        func() time.Time
	LogTime    func(last ident.Stamp) (time.Time, ident.Doubt)
	Logger     *slog.Logger
	Journal    *journal.Journal
	Registry   prometheus.Registerer // nil: metrics are not exported
	Metrics    *Metrics
}

// ErrNoData refuses a request to a replica that has no data yet, or whose maintainer is closed.
var ErrNoData = api.NewError(api.CodeNotReady, "this member has no such replica")

// ErrInstalling refuses a request while a replica is closed to have its data replaced. It takes as long as a start.
var ErrInstalling = fmt.Errorf("a snapshot is being installed: %w", replica.ErrClosed)

// Maintainer keeps the replica of a member that belongs to a cluster, and its data. It is safe for concurrent use.
//
// Lock order: current.mu → the locks of the other parts. Nothing is asked of the Cluster while one of them is held.
type Maintainer struct {
	current     // the opening of the replica that is in use
	quarantines // take it out of use
	comparison  // of its state with those of other members
	supplier    // of the log and of snapshots for other members

	opts     Options
	log      *slog.Logger
	files    *datadir.Group
	decision decision
	reseeder reseeder
	reopener reopener
	kept     kept
	scrubber scrubber

	wake  chan struct{} // capacity 1
	tasks chan task     // taken by run

	life    context.Context // of the reseeds
	stop    context.CancelFunc
	running sync.WaitGroup
}

// task is what Offline has run do.
type task struct {
	do   func() error
	done chan error // capacity 1
}

// New makes a maintainer. It opens nothing.
func New(opts Options) *Maintainer {
	opts.Retention = opts.Retention.withDefaults()
	if opts.ReseedWindow == 0 {
		opts.ReseedWindow = defaultReseedWindow
	}
	m := &Maintainer{opts: opts, log: opts.Logger, files: opts.Dir.Group(0), wake: make(chan struct{}, 1), tasks: make(chan task)}
	m.decision.opts, m.decision.files = &m.opts, m.files
	m.reseeder.m, m.kept.files, m.kept.log = m, m.files, m.log
	m.current.dir, m.reopener.m = opts.Dir, m
	m.quarantines = quarantines{opts: &m.opts, current: &m.current, decision: &m.decision, poke: m.poke}
	m.comparison = comparison{opts: &m.opts, current: &m.current, look: m.look, verified: m.reseeder.verified, quarantine: m.Quarantine}
	m.supplier = supplier{opts: &m.opts, current: &m.current, decision: &m.decision}
	m.scrubber = scrubber{opts: &m.opts, last: m.files.StateScrubbed(), damaged: m.onStateFatal}
	m.life, m.stop = context.WithCancel(context.Background())
	return m
}

// Self returns the id of this member.
func (m *Maintainer) Self() ident.MemberID { return m.opts.Self }

// Start starts the goroutines of the maintainer, which run until ctx ends or Close is called.
func (m *Maintainer) Start(ctx context.Context) {
	if m.opts.Foreground {
		return
	}
	ends := context.AfterFunc(ctx, m.stop)
	m.running.Go(func() {
		defer ends()
		m.run(m.life)
	})
}

// Close closes the replica and its data permanently, and waits for everything that Start began. It is idempotent.
func (m *Maintainer) Close() error {
	m.stop()
	m.running.Wait()
	m.mu.Lock()
	last := m.mu.now
	m.mu.now, m.mu.closed = nil, true
	m.mu.Unlock()
	if last == nil {
		return nil
	}
	return last.shut()
}

func (m *Maintainer) run(ctx context.Context) {
	pulse := m.opts.Beat.Every(keepEvery)
	defer pulse.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-pulse.C:
			pulse.Took()
			m.keepLog()
			m.comparison.round()
			m.checkLost()
			m.reopener.round(ctx)
			m.reseeder.failed = false
		case <-m.wake:
			m.comparison.judge()
		case t := <-m.tasks:
			t.done <- t.do()
		}
		if m.reseeder.due() {
			m.reseeder.try(ctx)
		}
	}
}

// Round is what a running maintainer does once a second: it drops the part of the log that no member needs, compares
// states, opens a replica again whose disk has failed, and tries to carry out a pending reseed. It may close the replica
// and open another.
func (m *Maintainer) Round(ctx context.Context) {
	m.keepLog()
	m.comparison.round()
	m.checkLost()
	m.reopener.round(ctx)
	m.reseeder.try(ctx)
}

// Offline closes the replica, calls change with its log, and opens it again in any case. change is not called if the
// log is not sound. Offline returns when that is done, or when ctx ends; change may then still be running.
func (m *Maintainer) Offline(ctx context.Context, change func(Opening, *wal.Log) error) error {
	return m.offline(ctx, func() error {
		was := m.Current()
		if was == nil {
			return ErrNoData
		}
		sound, err := m.closeReplica(func(log *wal.Log) error { return change(*was, log) })
		if err == nil && !sound {
			err = errors.New("the log was not closed cleanly")
		}
		m.Open(nil)
		return err
	})
}

// offline has the maintainer's goroutine call do.
func (m *Maintainer) offline(ctx context.Context, do func() error) error {
	if m.opts.Foreground {
		return do()
	}
	t := task{do: do, done: make(chan error, 1)}
	select {
	case m.tasks <- t:
	case <-m.life.Done():
		return ErrNoData
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	select {
	case err := <-t.done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("the change continues, see tidalctl status: %w", context.Cause(ctx))
	}
}

// poke wakes the maintainer because a reseed may be possible. It does not block.
func (m *Maintainer) poke() {
	m.reseeder.news()
	m.look()
}

// look wakes the maintainer because members have sent new reports. It does not block.
func (m *Maintainer) look() { beat.Wake(m.wake) }
