package lifecycle

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// Quarantine says why a replica's data must not be served.
type Quarantine struct {
	Cause  Cause
	Detail string
	Since  time.Time
	// Evidence is what showed that the state is divergent; nil: of another cause, or before this start.
	Evidence *Evidence
	// Reopens: a call of the disk has failed, and nothing is known to be damaged. The member opens its data again as soon
	// as the disk works.
	Reopens bool
	// IsLost is set if the replica's files were deleted while it ran, which leaves nothing for a reseed to replace.
	IsLost bool
}

// QuarantinedError refuses a request to a replica whose data must not be served.
type QuarantinedError struct{ Quarantine Quarantine }

func (e *QuarantinedError) Error() string {
	return fmt.Sprintf("the replica is quarantined (%s): %s", e.Quarantine.Cause, e.Quarantine.Detail)
}

// Problem implements api.ClientError.
func (e *QuarantinedError) Problem() *api.Problem {
	return api.NewProblem(api.CodeQuarantined, e.Error())
}

// quarantines take a replica whose data must not be served out of use.
type quarantines struct {
	opts     *Options
	current  *current
	decision *decision
	poke     func() // a reseed may be possible
}

// Quarantine puts an opening into quarantine, or from one into one that allows less. It may be called from the
// replica's own goroutines. The quarantine is on the disk before it is shown to anyone; a replica that must not vote
// is silent already.
func (q *quarantines) Quarantine(o *Opening, c Cause, detail string, e *Evidence) {
	q.enter(o, &Quarantine{Cause: c, Detail: detail, Evidence: e})
}

// enter is Quarantine for a quarantine that lacks only its time.
func (q *quarantines) enter(o *Opening, next *Quarantine) {
	c, detail := next.Cause, next.Detail
	if c.stored() {
		if err := q.decision.take(string(c), detail, o.durable()); err != nil { // the next round tries again
			q.opts.Logger.Error("quarantine not stored", slog.String("cause", string(c)), slog.Any("err", err))
			_, next.IsLost = errors.AsType[*datadir.LostGroupError](err)
		}
	}
	next.Since = q.opts.Now()
	if r := q.decision.now(); r != nil && r.Reason == string(c) {
		next.Since = time.UnixMilli(r.Since)
	}
	q.current.mu.Lock()
	live, now := o, q.current.mu.now
	if now != nil && now.Replica == o.Replica && o.Replica != nil {
		live = now // o may be a copy
	}
	was := live.Quarantine
	if was != nil && was.Cause.gravity() >= c.gravity() {
		q.current.mu.Unlock()
		return
	}
	// An attempt at an install or at a reopening ends with another opening, in the same quarantine. Nothing has happened then,
	// unless the attempt has shown whether the data is damaged.
	again := was == nil && now != nil && now.Quarantine != nil && now.Quarantine.Cause == c
	if again && now.Quarantine.Reopens == next.Reopens {
		next = now.Quarantine
	}
	live.Quarantine, o.Quarantine = next, next
	replica := live.Replica
	q.current.mu.Unlock()
	if replica != nil && c.Conduct().LastResort {
		replica.LastResort()
	}
	if again {
		return
	}
	if was != nil {
		q.opts.Metrics.quarantined.WithLabelValues(string(was.Cause)).Set(0)
	}
	q.opts.Metrics.quarantined.WithLabelValues(string(c)).Set(1)
	q.opts.Journal.Add(journal.Quarantined{Cause: string(c), Detail: journal.Detail(detail)})
	q.poke()
}

func (q *quarantines) quarantineEnded(c Cause) {
	q.opts.Journal.Add(journal.QuarantineEnded{Cause: string(c)})
}

// restore decides whether a replica that was just opened is still in the quarantine in which it was before. A log that could
// not be written was verified by the opening, which ends its quarantine. A divergent state is not seen by opening. A state
// that had failed is read whole: what a failed write did not bring to the disk is not there, and the log has it.
func (q *quarantines) restore(o *Opening, gen datadir.Generation) error {
	r := q.decision.now()
	if r == nil || r.Obsolete != gen {
		return nil
	}
	c := Cause(r.Reason)
	switch c {
	case CauseDivergent:
		q.Quarantine(o, c, "found before the replica was opened; "+q.decision.text(), nil)
		return nil
	case CauseStateError:
		if err := integrity.Verify(o.Store); err != nil {
			q.enter(o, &Quarantine{Cause: c, Detail: err.Error(), Reopens: ofDisk(err)})
			o.Replica.Fail(&stateError{err})
			return nil
		}
	case CauseLogWrite:
	default:
		return nil
	}
	if err := q.decision.disprove(r); err != nil {
		return err
	}
	if q.current.Current() == nil { // the first opening of this process; admit reports the later ones
		q.quarantineEnded(c)
	}
	return q.restore(o, gen) // another decision may hold again
}

// onFail closes a replica to clients and, if its log is not sound, to raft. It is called from the replica's own
// goroutines; the files stay open until it is closed.
func (q *quarantines) onFail(o *Opening, err error) {
	c := causeOf(err)
	reopens := (c == CauseLogWrite || c == CauseStateError) && ofDisk(err)
	if r := q.decision.now(); c == CauseStateError && r != nil && r.Reason == string(CauseLogWrite) && reopens {
		c = CauseLogWrite // the disk still fails, and the log is not verified yet
	}
	q.enter(o, &Quarantine{Cause: c, Detail: err.Error(), Reopens: reopens})
}

// onStateFatal quarantines the replica after a write of the store to disk failed. The store calls it, from its background
// work too.
func (q *quarantines) onStateFatal(o *Opening, err error) {
	q.current.mu.RLock()
	r := o.Replica
	q.current.mu.RUnlock()
	if r != nil {
		r.Fail(err)
	} else {
		q.onFail(o, &stateError{err})
	}
}

// RefusedError quarantines the replica of a member whose peers refuse it: its disk has less than it acknowledged,
// another process runs on a copy of the disk, or the cluster was recovered without it.
type RefusedError struct {
	Cause Cause // CauseAmnesia, CauseDuplicate or CauseFormerHistory
	By    string
	Says  string
}

func (e *RefusedError) Error() string { return "refused by " + e.By + ": " + e.Says }

// causeOfRefusal returns the cause for which a peer's refusal closes the replica; empty: it does not.
func causeOfRefusal(reason string) Cause {
	switch reason {
	case peer.ReasonAmnesia:
		return CauseAmnesia
	case peer.ReasonDuplicate:
		return CauseDuplicate
	case peer.ReasonFormerHistory:
		return CauseFormerHistory
	}
	return ""
}

// Refused closes the replica if r, the refusal of the peer by, says that this disk must no longer take part.
func (q *quarantines) Refused(by ident.MemberID, r *peer.Refusal) {
	x, _ := q.opts.Cluster.Roster().Member(by)
	err := &RefusedError{Cause: causeOfRefusal(r.Reason), By: x.Name, Says: r.Detail}
	q.current.mu.RLock()
	o := q.current.mu.now // itself, not a copy: it may be closed
	known := o == nil || o.Quarantine != nil && o.Quarantine.Cause == err.Cause
	q.current.mu.RUnlock()
	if err.Cause == "" || known {
		return
	}
	if o.Replica != nil {
		o.Replica.Expel(err) // before anything else: it says nothing from then on
	}
	q.onFail(o, err)
	// The replica may have been closed, and opened again before the decision was made. See admit.
	if now := q.current.Current(); now != nil && now.Replica != nil && now.Replica != o.Replica {
		now.Replica.Expel(err)
	}
}
