package replica

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/datadir"
)

// ErrClosed is the cause of every wait that Close cuts short. On its own it means that nothing
// happened.
var ErrClosed = api.NewError(api.CodeNotReady, "replica closed")

// ErrLost: another entry was committed at the index of the write. Nothing happened; a retry is safe.
var ErrLost = api.NewError(api.CodeWriteLost, "another entry took the place of the write")

// ErrChangeInProgress: a membership change was not begun because the previous one has not settled.
// Nothing happened.
var ErrChangeInProgress = api.NewError(api.CodeChangeInProgress, "a membership change is in progress")

// ChangeRefusedError: a membership change, or a roster, was committed and found not to fit the
// membership in force at its index. Nothing changed.
type ChangeRefusedError struct {
	ID     ident.EntryID
	Detail string
}

func (e *ChangeRefusedError) Error() string {
	return fmt.Sprintf("membership change %s refused: %s", e.ID, e.Detail)
}

// The queues an command.OverloadedError names. All are measured in bytes; a caller that only waits counts as
// waiterBytes.
const (
	QueueWrites      = "writes"      // client writes admitted and not proposed
	QueueUncommitted = "uncommitted" // entries proposed and not committed; while leadership moves it counts as full
	QueueWaiters     = "waiters"     // callers of Propose, ReadIndex and WaitApplied
)

// TooLargeError refuses a write that no entry can hold. Nothing happened.
type TooLargeError struct{ Bytes, Limit int }

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("write of %d bytes is above the limit of an entry, %d", e.Bytes, e.Limit)
}

// Problem implements api.ClientError.
func (e *TooLargeError) Problem() *api.Problem {
	return api.NewProblem(api.CodeTooLarge, e.Error()).Exceeds(float64(e.Bytes), float64(e.Limit), "bytes")
}

// NotProposedError: the caller gave up before the write was proposed. Nothing happened.
type NotProposedError struct {
	Cause error // of the caller's context
}

func (e *NotProposedError) Error() string { return fmt.Sprintf("not proposed: %v", e.Cause) }
func (e *NotProposedError) Unwrap() error { return e.Cause }

// Problem implements api.ClientError.
func (e *NotProposedError) Problem() *api.Problem {
	return api.NewProblem(api.CodeNoQuorum, e.Error())
}

// Stage is where a replica failed.
type Stage string

// The stages. After the first two the log is not to be trusted before it is opened again.
const (
	StageLog     Stage = "log"     // appending to the log, reading it
	StageVotes   Stage = "votes"   // recording a term or a vote
	StageState   Stage = "state"   // applying, flushing, the store's background work; the log is sound
	StageMachine Stage = "machine" // an assertion about the replica's own reasoning
	StageFence   Stage = "fence"   // its peers no longer accept its messages
)

// FailedError is why a replica failed closed. On its own, as the answer to a request, it means that
// nothing happened. It is final: only a newly opened replica participates again.
type FailedError struct {
	Stage Stage
	Err   error
}

func (e *FailedError) Error() string { return fmt.Sprintf("replica failed: %s: %v", e.Stage, e.Err) }
func (e *FailedError) Unwrap() error { return e.Err }

// Problem implements api.ClientError.
func (e *FailedError) Problem() *api.Problem {
	return api.NewProblem(api.CodeQuarantined, e.Error())
}

// VotesBehindError refuses to open a replica whose votes are older than its log. Votes are always written first, so
// these come from an old copy, and the replica could vote twice in a term.
type VotesBehindError struct{ Log, Votes datadir.Vote }

func (e *VotesBehindError) Error() string {
	return fmt.Sprintf("the log says term %d, vote %d; the votes say term %d, vote %d: they are an old copy",
		e.Log.Term, e.Log.Vote, e.Votes.Term, e.Votes.Vote)
}
