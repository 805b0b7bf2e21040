package member

import (
	"context"
	"errors"
	"sync"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
)

// Phase is what a member is doing.
type Phase string

// The phases, in the order a member goes through them.
const (
	PhaseWaiting Phase = "waiting" // for its cluster to be initialized
	PhaseJoining Phase = "joining" // a cluster that exists
	PhaseServing Phase = "serving" // its replica is open, or quarantined
	PhaseRemoved Phase = "removed" // it no longer belongs to its cluster
	PhaseStopped Phase = "stopped"
)

// Local is the replica of this member and its data, which it has from its admission to a cluster until its removal. It
// says why there is none at other times.
type Local struct {
	joining func() bool // reports whether this member looks for a cluster that exists

	failedProbes failedProbes

	mu struct {
		sync.RWMutex
		phase      Phase                 // PhaseJoining is PhaseWaiting here
		maintainer *lifecycle.Maintainer // nil: this member has no id in its cluster
	}
}

// now returns the phase in which this member is, and the maintainer that it has in that phase.
func (l *Local) now() (Phase, *lifecycle.Maintainer) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.mu.phase == PhaseWaiting && l.joining() {
		return PhaseJoining, l.mu.maintainer
	}
	return l.mu.phase, l.mu.maintainer
}

// phase is what this member is doing.
func (l *Local) phase() Phase {
	p, _ := l.now()
	return p
}

// begin enters a phase, unless this member was stopped.
func (l *Local) begin(p Phase) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.phase == PhaseStopped {
		return false
	}
	l.mu.phase = p
	return true
}

// end takes the data out of use: p is PhaseRemoved or PhaseStopped. The caller closes the maintainer, if there is one.
// ended is false for a member that was removed or stopped before.
func (l *Local) end(p Phase) (k *lifecycle.Maintainer, ended bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ended = l.mu.phase != PhaseRemoved && l.mu.phase != PhaseStopped
	k, l.mu.maintainer = l.mu.maintainer, nil
	if ended || p == PhaseStopped {
		l.mu.phase = p
	}
	return k, ended
}

// maintainer returns the maintainer of this member's data; nil: the member has no id in its cluster.
func (l *Local) maintainer() *lifecycle.Maintainer {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.mu.maintainer
}

func (l *Local) setMaintainer(k *lifecycle.Maintainer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.maintainer = k
}

// Replica returns the replica, or why it serves nothing: ErrNotInitialized, ErrJoining, ErrRemoved, lifecycle.ErrInstalling or
// a *lifecycle.QuarantinedError.
func (l *Local) Replica() (*replica.Replica, error) {
	if k := l.maintainer(); k != nil {
		if r, err := k.Replica(); !errors.Is(err, lifecycle.ErrNoData) {
			return r, err
		}
	}
	switch l.phase() {
	case PhaseWaiting:
		return nil, ErrNotInitialized
	case PhaseRemoved:
		return nil, ErrRemoved
	case PhaseJoining:
		return nil, ErrJoining
	default:
		return nil, lifecycle.ErrNoData
	}
}

// sound returns the open replica with its data, if they may be served, and nil otherwise.
func (l *Local) sound() *lifecycle.Opening {
	if k := l.maintainer(); k != nil {
		return k.Sound()
	}
	return nil
}

// serving returns the open replica with its data, or why they may not be served.
func (l *Local) serving() (*lifecycle.Opening, error) {
	if o := l.sound(); o != nil {
		return o, nil
	}
	_, err := l.Replica()
	if err == nil { // it was opened since
		err = lifecycle.ErrInstalling
	}
	return nil, err
}

// participating returns the replica with its data if it takes part in raft: it is open and its log is sound, whatever its state
// is. nil: it does not.
func (l *Local) participating() *lifecycle.Opening {
	if k := l.maintainer(); k != nil {
		return k.Participating()
	}
	return nil
}

// Participating returns the replica if it takes part in raft; nil: it does not.
func (l *Local) Participating() *replica.Replica {
	if o := l.participating(); o != nil {
		return o.Replica
	}
	return nil
}

// entryTerm returns the term of an entry in the log of this member.
func (l *Local) entryTerm(index uint64) (uint64, bool) {
	o := l.sound()
	if o == nil {
		return 0, false
	}
	term, err := o.Log.Term(index)
	return term, err == nil
}

// setRoom passes the free space of the disk to the replica.
func (l *Local) setRoom(r space.Room) {
	if k := l.maintainer(); k != nil {
		k.SetRoom(r)
	}
}

// Verdict returns what this member knows about the state of another one, or of its own.
func (l *Local) Verdict(id ident.MemberID) (integrity.Status, bool) {
	k := l.maintainer()
	if k == nil || k.Current() == nil {
		return integrity.Status{}, false
	}
	return k.Verdict(id), true
}

// unverified says why the state of a member is not known to be right; empty: it was compared and is.
func (l *Local) unverified(id ident.MemberID) string {
	switch v, ok := l.Verdict(id); {
	case !ok:
		return "the replica is not open here"
	case v.State == integrity.Verified:
		return ""
	case v.State == integrity.Unverified:
		return "its state has not been compared with that of a majority yet"
	default:
		return "its state is " + v.State
	}
}

// Check makes the members compare their states now, and returns the index at which they do. It runs on the leader.
// trusted is the member whose state an operator has declared right; 0: that of a majority of the voters is.
func (l *Local) Check(ctx context.Context, trusted ident.MemberID) (uint64, error) {
	r, err := l.Replica()
	if err != nil {
		return 0, err
	}
	id, err := r.Propose(ctx, command.EncodeCheck(trusted), nil)
	return id.Index, err
}

// Reseed has the data of this member's replica replaced, see lifecycle.Maintainer.Reseed.
func (l *Local) Reseed(from ident.MemberID) error {
	k := l.maintainer()
	if k == nil {
		return lifecycle.ErrNoData
	}
	return k.Reseed(from)
}

// ClearKept deletes the replaced data that quarantines kept, and returns what it was.
func (l *Local) ClearKept() ([]datadir.Kept, error) {
	k := l.maintainer()
	if k == nil {
		return nil, lifecycle.ErrNoData
	}
	return k.ClearKept()
}

// Stage makes a snapshot of this member's state for a backup, see snapshot.Stager.LendErased.
func (l *Local) Stage(least uint64) (*snapshot.Lease, error) {
	if o := l.sound(); o != nil {
		return o.Stager.LendErased(least)
	}
	return nil, snapshot.ErrClosed
}

// Staged returns a snapshot that Stage has made.
func (l *Local) Staged(id snapshot.ID) (*snapshot.Lease, error) {
	if o := l.sound(); o != nil {
		return o.Stager.Staged(id)
	}
	return nil, snapshot.ErrClosed
}

// LogBytes returns the size of the log; 0 if the replica is not sound.
func (l *Local) LogBytes() int64 {
	if o := l.sound(); o != nil {
		return o.Log.BytesAfter(0)
	}
	return 0
}

// LogKeepFrom returns the first entry that stays if the log is cut to a number of bytes; 0 if the replica is not sound.
func (l *Local) LogKeepFrom(bytes int64) uint64 {
	if o := l.sound(); o != nil {
		return o.Log.KeepFrom(bytes)
	}
	return 0
}

// KeepLogForFeed asks for the log from index on to be kept for the snapshot of a change feed, see snapshot.Stager.Want.
func (l *Local) KeepLogForFeed(index uint64) {
	if o := l.sound(); o != nil {
		o.Stager.Want(index)
	}
}

// KeepLog asks for the log from index on to be kept for a backup, see snapshot.Stager.Follow.
func (l *Local) KeepLog(index uint64) {
	if o := l.sound(); o != nil {
		o.Stager.Follow(index)
	}
}
