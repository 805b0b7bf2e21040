package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

// ErrTransferInProgress: leadership is moving already. Nothing was begun.
var ErrTransferInProgress = api.NewError(api.CodeTransferInProgress, "leadership is being transferred already")

// ErrNoTarget: raft transfers the leadership to voters only. Nothing changed.
var ErrNoTarget = api.NewError(api.CodeNotVoter, "the member is not a voter")

// ErrBehind: the member did not catch up within an election timeout, and was not asked to campaign. Nothing changed.
var ErrBehind = errors.New("the member did not catch up in time")

// Transferred is a transfer of leadership that arrived.
type Transferred struct {
	Term uint64 // that the new leader leads
	// Pause is how long no writes were accepted: from the moment this replica began to hold them until it had contact
	// with the new leader.
	Pause time.Duration
}

// TransferError says that a transfer of leadership did not arrive.
type TransferError struct {
	To ident.MemberID
	// Leader and Term are the current leader and term, as far as this replica knows; 0: no leader.
	Leader ident.MemberID
	Term   uint64
	// Asked says that To was asked to campaign, so it may still become the leader. Otherwise this transfer changed
	// nothing, and never will.
	Asked bool
	Pause time.Duration // how long writes were held, at most an election timeout
	Cause error
}

func (e *TransferError) Error() string {
	return fmt.Sprintf("transfer of leadership to member %s: %v", e.To, e.Cause)
}

func (e *TransferError) Unwrap() error { return e.Cause }

// transferRequest is one call of Inputs.Transfer.
type transferRequest struct {
	to  ident.MemberID
	why api.Succession
}

// transfer is one call of TransferLeader. The loop owns it from the inbox on until done is closed.
type transfer struct {
	transferRequest
	term  uint64    // that this replica led when it began
	began time.Time // writes are held since
	held  time.Duration
	asked bool // MsgTimeoutNow left

	done     chan struct{} // closed when the rest is set
	handover Transferred
	err      error
}

// endTransfer is what a caller of TransferLeader puts into the inbox that has waited long enough.
type endTransfer struct {
	t     *transfer
	cause error
}

// TransferLeader transfers leadership to a voter and returns when that voter leads. Writes that arrive meanwhile are
// held, not refused, for at most an election timeout; then this replica continues to lead. If ctx ends, the transfer
// is cancelled. Every member records why as the reason for the change of leader.
//
// Errors after which nothing changed: *command.NotLeaderError, ErrTransferInProgress, ErrNoTarget, a *TransferError without
// Asked, ErrClosed, *FailedError. Otherwise a *TransferError has the current leader, if there is one.
func (r *Replica) TransferLeader(ctx context.Context, to ident.MemberID, why api.Succession) (Transferred, error) {
	t := &transfer{transferRequest: transferRequest{to: to, why: why}, done: make(chan struct{})}
	if !r.inbox.put(t) {
		return Transferred{}, r.cause()
	}
	select {
	case <-t.done:
	case <-ctx.Done():
		r.inbox.put(endTransfer{t, context.Cause(ctx)})
		<-t.done
	}
	return t.handover, t.err
}

// settle answers the caller of t.
func (t *transfer) settle(err error) {
	t.err = err
	close(t.done)
}

// beginTransfer starts t.
func (l *loop) beginTransfer(t *transfer) {
	role := l.role.Load()
	switch err := l.leads(); {
	case err != nil:
		t.settle(err)
		return
	case t.to == l.opts.Self:
		t.handover.Term = role.Term
		t.settle(nil)
		return
	case l.transfer != nil || l.machine.Transferee() != 0:
		t.settle(ErrTransferInProgress)
		return
	}
	t.term, t.began = role.Term, time.Now()
	l.transfer = t
	l.succession.offer(t.why)
	l.step(consensus.Input{Transfer: t.to})
	if l.machine.Transferee() == 0 && l.transfer == t && l.leads() == nil {
		l.endTransfer(t, ErrNoTarget)
	}
}

// note records whether messages that are sent ask the target to campaign.
func (t *transfer) note(sent []*pb.Message) {
	for _, m := range sent {
		if m.GetType() == pb.MsgTimeoutNow {
			t.asked = true
		}
	}
}

// watchTransfer settles the transfer that is under way once its end is known.
func (l *loop) watchTransfer() {
	t := l.transfer
	if t == nil {
		return
	}
	role := l.role.Load()
	leads := role.State == raft.StateLeader && role.Term == t.term
	holds := leads && l.machine.Transferee() == t.to
	if !holds && t.held == 0 && (leads || role.Leader != 0) {
		t.held = time.Since(t.began)
	}
	switch {
	case l.failed.Load() != nil:
		l.endTransfer(t, l.cause())
	case leads && (holds || t.asked): // raft cancelled it, but the target may have received the message
	case leads:
		l.endTransfer(t, ErrBehind)
	case role.Leader == t.to:
		l.transfer = nil
		t.handover = Transferred{Term: role.Term, Pause: t.held}
		l.publish() // the caller may read the status before this turn ends
		t.settle(nil)
	case role.Leader != 0:
		l.endTransfer(t, errors.New("another member leads"))
	}
}

// endTransfer settles t, unless that was done, and calls it off where it still holds up writes.
func (l *loop) endTransfer(t *transfer, cause error) {
	if l.transfer != t {
		return
	}
	l.transfer = nil
	if !l.stopped() && l.machine.Transferee() != 0 {
		l.step(consensus.Input{Transfer: l.opts.Self}) // raft's way to call a transfer off
	}
	if t.held == 0 {
		t.held = time.Since(t.began)
	}
	role := l.role.Load()
	l.publish() // the caller may read the status before this turn ends
	t.settle(&TransferError{To: t.to, Leader: role.Leader, Term: role.Term, Asked: t.asked, Pause: t.held, Cause: cause})
}
