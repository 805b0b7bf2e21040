package replica

import (
	"cmp"
	"context"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

// Result is what is known of a write.
type Result struct {
	ID ident.EntryID
	// Ack is what was reached, at least what was asked for. With AckLeader nothing else is known yet:
	// Outcome is zero, and the write may still be lost with this member.
	Ack     consensus.Ack
	Outcome command.Outcome

	// Replicated are the other members whose durable log is known to cover the write, sorted. Shared
	// with other results: read-only.
	Replicated []ident.MemberID
}

// Write is Begin and wait with AckQuorum.
func (r *Replica) Write(ctx context.Context, data []byte) (Result, error) {
	if ctx.Err() != nil {
		return Result{}, &NotProposedError{Cause: context.Cause(ctx)}
	}
	w, err := r.admit(data, consensus.AckQuorum)
	if err != nil {
		return Result{}, err
	}
	return r.await(ctx, w)
}

// Begin queues data, one write encoded by command.EncodeWrite, which must not be changed afterwards. Writes that were begun
// one after the other are in the log in this order; those that wait together share an entry. wait returns when the write is
// acknowledged as ack says; it is called once or never.
//
// After an error of Begin or wait nothing happened: *TooLargeError, the errors of command.CheckWrite, *command.NotLeaderError,
// *command.OverloadedError, *space.FullError, *NotProposedError, ErrLost, ErrClosed, *FailedError. The exception is
// *command.UnknownOutcomeError: the write may have happened, or still happen.
func (r *Replica) Begin(data []byte, ack consensus.Ack) (wait func(context.Context) (Result, error), err error) {
	return r.begin(data, ack, 0)
}

// BeginIn is Begin with consensus.AckQuorum for a write that was computed from the state in term. In another term it is not
// proposed, and fails with a *command.NotLeaderError: another leader may have changed that state.
func (r *Replica) BeginIn(term uint64, data []byte) (wait func(context.Context) (Result, error), err error) {
	return r.begin(data, consensus.AckQuorum, term)
}

func (r *Replica) begin(data []byte, ack consensus.Ack, term uint64) (wait func(context.Context) (Result, error), err error) {
	w, err := r.admitIn(term, data, ack)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) (Result, error) { return r.await(ctx, w) }, nil
}

// admit queues data, or says why nothing happened.
func (r *Replica) admit(data []byte, ack consensus.Ack) (*write, error) {
	return r.admitIn(0, data, ack)
}

// admitIn is admit for a write that may only be proposed in term; 0: in any.
func (r *Replica) admitIn(term uint64, data []byte, ack consensus.Ack) (*write, error) {
	if limit := r.opts.Limits.EntryBytes - entryOverhead; command.Exceeds(data, limit) {
		return nil, &TooLargeError{Bytes: len(data), Limit: limit}
	}
	// An entry that cannot be applied would stop every member permanently, and this is the last check.
	if err := command.CheckWrite(data); err != nil {
		return nil, fmt.Errorf("write: %w", err)
	}
	deletes := command.OnlyDeletes(data)
	if err := cmp.Or(r.leads(), r.full(deletes)); err != nil {
		return nil, err
	}
	w := r.writes.Get().(*write)
	w.data, w.ack, w.deletes, w.term = data, ack, deletes, term
	w.hidden = r.hiddenWork(data)
	wake, err := r.queue.admit(w)
	if err != nil {
		r.recycle(w)
		return nil, err
	}
	if wake {
		beat.Wake(r.wake)
	}
	return w, nil
}

// await returns the result of w, which was accepted.
func (r *Replica) await(ctx context.Context, w *write) (Result, error) {
	select {
	case <-w.done:
	case <-ctx.Done():
		if r.queue.abandon(w) {
			r.recycle(w)
			return Result{}, &NotProposedError{Cause: context.Cause(ctx)}
		}
		select {
		case <-w.done: // the answer came too
		default:
			return Result{}, &command.UnknownOutcomeError{Cause: context.Cause(ctx)} // w stays with the loop
		}
	}
	res, err := w.result, w.err
	r.recycle(w)
	return res, err
}

func (r *Replica) recycle(w *write) {
	w.data, w.ack, w.result, w.err = nil, consensus.AckQuorum, Result{}, nil
	r.writes.Put(w)
}

// Change is an entry that is not part of a batch, and whose outcome a caller waits for.
type Change struct {
	write *write
	conf  *pb.ConfChangeV2 // nil: write.data is the payload
}

// Done delivers once, when the outcome is known. It may never: only its caller's patience ends then.
func (c *Change) Done() <-chan struct{} { return c.write.done }

// Result is the outcome, as of Propose. REQUIRES: Done has delivered.
func (c *Change) Result() (ident.EntryID, error) { return c.write.result.ID, c.write.err }

// Propose proposes a single entry that does not come from a client: payload, or a membership change whose context is
// a roster. It returns when the entry is applied here. Errors as of Write, and ErrChangeInProgress and
// *ChangeRefusedError.
func (r *Replica) Propose(ctx context.Context, payload []byte, conf *pb.ConfChangeV2) (ident.EntryID, error) {
	if err := r.waiters.enter(); err != nil {
		return ident.EntryID{}, err
	}
	defer r.waiters.leave()
	c, err := r.BeginPropose(payload, conf)
	if err != nil {
		return ident.EntryID{}, err
	}
	select {
	case <-c.Done():
		return c.Result()
	case <-ctx.Done():
		return ident.EntryID{}, &command.UnknownOutcomeError{Cause: context.Cause(ctx)}
	}
}

// BeginPropose is the first half of Propose, for callers with few entries in flight: it does not count towards
// WaiterBytes. An error means that nothing happened.
func (r *Replica) BeginPropose(payload []byte, conf *pb.ConfChangeV2) (*Change, error) {
	if err := checkProposal(payload, conf); err != nil {
		return nil, fmt.Errorf("propose: %w", err)
	}
	if err := r.leads(); err != nil {
		return nil, err
	}
	if f := r.stateless.Load(); f != nil {
		return nil, f
	}
	c := &Change{write: &write{data: payload, done: make(chan struct{}, 1)}, conf: conf}
	if !r.inbox.put(c) {
		return nil, r.cause()
	}
	return c, nil
}

// checkProposal returns an error if every member would fail to apply the entry.
func checkProposal(payload []byte, conf *pb.ConfChangeV2) error {
	if conf == nil {
		_, err := command.Decode(payload)
		return err
	}
	if len(conf.GetContext()) == 0 {
		return nil
	}
	_, err := membership.DecodeRoster(conf.GetContext())
	return err
}
