package data

import (
	"errors"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// ErrQuorumTimeout is the cause of a wait for a majority that ended by its own deadline.
var ErrQuorumTimeout = errors.New("no majority responded in time")

// readTimeout says that a linearizable read, which began at start, was not confirmed.
func readTimeout(start time.Time) error {
	return api.NewError(api.CodeReadTimeout, fmt.Sprintf("no majority confirmed the read within %s", time.Since(start).Round(time.Millisecond)))
}

// lostIndex refuses a read whose min_index belongs to a lost write. kept is the last index that the recovery or restore kept.
func lostIndex(index, kept uint64) error {
	const format = "the write with index %d was lost: a recovery or a restore continued from index %d; repeat the write, or read without this min_index"
	return api.NewError(api.CodeHistoryChanged, fmt.Sprintf(format, index, kept))
}

// IndexTimeoutError: the state did not get as far as the read asked for.
type IndexTimeoutError struct {
	Want, Applied uint64
	Waited        time.Duration
}

func (e *IndexTimeoutError) Error() string {
	return fmt.Sprintf("this member has not applied index %d within %s; it is at index %d", e.Want, e.Waited, e.Applied)
}

// Problem implements api.ClientError.
func (e *IndexTimeoutError) Problem() *api.Problem {
	return api.NewProblem(api.CodeIndexTimeout, e.Error()).Exceeds(float64(e.Applied), float64(e.Want), "index")
}

// FutureError refuses a signal whose time is ahead of this member's clock.
type FutureError struct {
	Record       int // its position among the records of the write, from 0
	Ahead, Limit time.Duration
}

func (e *FutureError) Error() string {
	return fmt.Sprintf("the signal's timestamp is %s ahead of the leader's clock; the limit is %s", e.Ahead, e.Limit)
}

// Problem implements api.ClientError.
func (e *FutureError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeBadRequest, e.Error())
	if p.Field = "ts"; e.Record > 0 {
		p.Field = fmt.Sprintf("[%d].ts", e.Record)
	}
	return p.Exceeds(float64(e.Ahead.Milliseconds()), float64(e.Limit.Milliseconds()), "ms")
}
