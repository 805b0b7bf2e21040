package changefeed

import (
	"fmt"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// PositionError refuses a cursor that is not a position.
type PositionError struct{ Err error }

func (e *PositionError) Error() string { return e.Err.Error() }

// Problem implements api.ClientError.
func (e *PositionError) Problem() *api.Problem { return api.BadField("after", "%s", e.Error()) }

// HistoryError refuses a position of another history: of another cluster, or from before a recovery.
type HistoryError struct {
	After  change.Position
	Oldest change.Position // available here
}

func (e *HistoryError) Error() string {
	return fmt.Sprintf("position %s belongs to another cluster, or to this one before a recovery; this history is %s: read the data again, with after=%s", e.After, e.Oldest.History, api.AfterSnapshot)
}

// Problem implements api.ClientError.
func (e *HistoryError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeHistoryChanged, e.Error())
	p.Floor = e.Oldest.String()
	return p
}

// CompactedError refuses a position after which the log of this member is no longer complete.
type CompactedError struct {
	After, Oldest change.Position
	// Alone: the other members were not asked, whose logs may reach back further.
	Alone bool

	floor change.Position // Readers from here on have missed nothing.
}

func (e *CompactedError) Error() string {
	if e.Alone {
		return fmt.Sprintf("changes after %s up to %s are no longer stored on this member: subscribe on another one; if none has them, read the data again", e.After, e.Oldest)
	}
	return fmt.Sprintf("changes after %s up to %s are no longer stored: read the data again, with after=%s", e.After, e.Oldest, api.AfterSnapshot)
}

// Problem implements api.ClientError.
func (e *CompactedError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeCompacted, e.Error())
	p.Floor = e.Oldest.String()
	return p
}

// AheadError refuses a position that this member has not applied yet.
type AheadError struct {
	After   change.Position
	Applied uint64
	Waited  time.Duration
}

func (e *AheadError) Error() string {
	return fmt.Sprintf("position %s is ahead of this member, which has applied the log up to index %d and waited %s for more", e.After, e.Applied, e.Waited.Round(time.Millisecond))
}

// Problem implements api.ClientError.
func (e *AheadError) Problem() *api.Problem { return api.NewProblem(api.CodeIndexTimeout, e.Error()) }
