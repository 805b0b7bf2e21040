package command

import (
	"fmt"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// NotLeaderError refuses a request because this member is not the leader. Nothing happened. Leader is 0 during an
// election.
type NotLeaderError struct {
	Term   uint64
	Leader ident.MemberID
}

func (e *NotLeaderError) Error() string {
	if e.Leader == 0 {
		return fmt.Sprintf("no leader in term %d", e.Term)
	}
	return fmt.Sprintf("not leader; term %d is led by member %s", e.Term, e.Leader)
}

// Problem implements api.ClientError.
func (e *NotLeaderError) Problem() *api.Problem {
	return api.NewProblem(api.CodeNotLeader, e.Error())
}

// OverloadedError refuses a request because a queue is at its bound. Nothing happened.
type OverloadedError struct {
	Queue string
	// Bytes is what the queue holds, Limit what it may hold; 0 where only raft knows them.
	Bytes, Limit int64
	// RetryAfter is when a retry has a fair chance.
	RetryAfter time.Duration
}

func (e *OverloadedError) Error() string {
	if e.Limit == 0 {
		return fmt.Sprintf("queue %s is full", e.Queue)
	}
	return fmt.Sprintf("queue %s is full: %d of %d bytes", e.Queue, e.Bytes, e.Limit)
}

// Problem implements api.ClientError.
func (e *OverloadedError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeOverloaded, e.Error())
	p.RetryAfterMS = e.RetryAfter.Milliseconds()
	return p
}

// UnknownOutcomeError reports that a write was proposed, but its outcome is not known. It may still commit.
type UnknownOutcomeError struct {
	// Cause is why the wait ended: the cause of the caller's context, or the replica's shutdown or failure.
	Cause error
}

func (e *UnknownOutcomeError) Error() string { return fmt.Sprintf("outcome unknown: %v", e.Cause) }
func (e *UnknownOutcomeError) Unwrap() error { return e.Cause }

// Problem implements api.ClientError.
func (e *UnknownOutcomeError) Problem() *api.Problem {
	return api.NewProblem(api.CodeOutcomeUnknown, e.Error()+"; it may still happen")
}
