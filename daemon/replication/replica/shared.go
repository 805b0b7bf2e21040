package replica

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

// shared is what the parts of a replica, and its callers, share. Everything else of a part is its own.
type shared struct {
	opts    Options
	logger  *slog.Logger
	metrics *metrics

	// wake signals the loop that inbox, queue or reads have something.
	wake  chan struct{}
	inbox *mailbox[any] // see loop.handle for what is in it
	queue queue         // client writes on their way into an entry
	reads reads         // callers of ReadIndex

	appends *mailbox[*consensus.Append] // from the loop to the appender
	applies *mailbox[*consensus.Apply]  // from the loop to the applier

	applied       appliedIndex
	appliedWrites atomic.Uint64 // of clients
	appliedBytes  atomic.Uint64 // of payloads
	stalledTicks  atomic.Int64  // see Replica.CommitStalled
	speed         applySpeed
	received      atomic.Int64 // bytes of peer messages in inbox

	role   atomic.Pointer[consensus.Role] // as last published by the loop; never nil
	status atomic.Pointer[Status]         // as last published by the loop; never nil
	failed atomic.Pointer[FailedError]    // nil: sound
	// stateless is why the state is out of use while the log continues; nil: the state is in use.
	stateless atomic.Pointer[FailedError]
	room      atomic.Pointer[space.Room] // never nil
	reading   atomic.Pointer[reading]    // of the meters; nil before the first tick

	// synced counts the frames that a sync covers: written by the appender, checked by the loop.
	synced atomic.Uint64

	// load counts the writes that were proposed for clients, and their results. On a follower, which answers no
	// clients, it counts the syncs of such writes, for which they may wait.
	load struct {
		answered, waiting atomic.Int64 // entries, or syncs
		took              atomic.Int64 // nanoseconds from proposal to answer, or of the sync, added up
	}

	// durable is the last entry that is durable, never behind what this replica has said to peers, as
	// Status may be.
	durable struct {
		sync.Mutex
		last ident.EntryID
	}

	stop     chan struct{} // closed: every goroutine ends
	stopOnce sync.Once
}

func newShared(opts Options, applied uint64) *shared {
	wake := make(chan struct{}, 1)
	x := &shared{
		opts:    opts,
		logger:  opts.Logger,
		wake:    wake,
		inbox:   newMailbox[any](wake),
		queue:   queue{limit: opts.Limits.QueueBytes},
		appends: newMailbox[*consensus.Append](make(chan struct{}, 1)),
		applies: newMailbox[*consensus.Apply](make(chan struct{}, 1)),
		stop:    make(chan struct{}),
	}
	x.room.Store(&space.Room{})
	x.applied.mu.index = applied
	x.applied.mu.waiting = map[*applyWaiter]struct{}{}
	return x
}

// fail stops the replica, or only its use of the state. Only the first call of each kind counts.
//
// Without its state, the replica continues its log: it acknowledges what it has made durable, and votes, so the
// cluster stays writable while the state is replaced from another member. It applies and flushes nothing, and refuses
// writes and reads of clients.
func (x *shared) fail(stage Stage, err error) {
	f := &FailedError{Stage: stage, Err: err}
	if stage == StageState {
		if x.failed.Load() != nil || !x.stateless.CompareAndSwap(nil, f) {
			return
		}
		x.inbox.put(stateFailed{})
	} else {
		if !x.failed.CompareAndSwap(nil, f) {
			return
		}
		defer x.halt() // and all waiting callers are answered
	}
	x.logger.Error("replica failed closed",
		slog.Any("group", x.opts.Group), slog.String("stage", string(stage)), slog.Any("err", err))
	if x.opts.Observe.OnFail != nil {
		x.opts.Observe.OnFail(f)
	}
}

func (x *shared) halt() { x.stopOnce.Do(func() { close(x.stop) }) }

// stopped reports whether the replica was closed or failed.
func (x *shared) stopped() bool {
	select {
	case <-x.stop:
		return true
	default:
		return false
	}
}

// cause is why the replica stopped.
func (x *shared) cause() error {
	if f := x.failed.Load(); f != nil {
		return f
	}
	return ErrClosed
}

// leads returns nil if this replica takes writes as far as it knows; the loop has the last word.
func (x *shared) leads() error {
	if f := x.failed.Load(); f != nil {
		return f
	}
	if role := x.role.Load(); role.State != raft.StateLeader {
		return &command.NotLeaderError{Term: role.Term, Leader: role.Leader}
	}
	return nil
}

// Durable returns the last entry that is durable here. It covers everything that this replica has acknowledged.
func (x *shared) Durable() ident.EntryID {
	x.durable.Lock()
	defer x.durable.Unlock()
	return x.durable.last
}

// work calls do for every token in wake until the replica stops or do fails, and says where.
func (x *shared) work(wake <-chan struct{}, do func() (Stage, error)) {
	for {
		select {
		case <-x.stop:
			return
		case <-wake:
		}
		if x.stopped() {
			return
		}
		if stage, err := do(); err != nil {
			x.fail(stage, err)
			return
		}
	}
}
