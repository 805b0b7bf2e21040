package journal

import (
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// KindOperationEnded is the kind of OperationEnded.
const KindOperationEnded Kind = "operation_ended"

// OperationEnded records an operation's outcome. Op, Verb and Name match its OperationStarted event.
type OperationEnded struct {
	Op         string `json:"op"`
	Verb       string `json:"verb"`
	Name       string `json:"name"`
	State      string `json:"state"` // done, failed or unknown, as in GET /cluster/ops
	Code       string `json:"code"`  // the error code; empty on success
	Detail     string `json:"detail"`
	DurationMS int64  `json:"duration_ms"`
	// Unchanged is set if the operation succeeded without having anything to do.
	Unchanged bool `json:"unchanged"`
}

// Kind implements Fact.
func (OperationEnded) Kind() Kind { return KindOperationEnded }

// Text implements Fact.
func (f OperationEnded) Text() string {
	text := strings.TrimSpace(f.Verb + " " + f.Name)
	switch f.State {
	case api.OperationDone:
		text += " is done"
		if f.Unchanged {
			text += ", and changed nothing"
		}
	case api.OperationFailed:
		text += " has failed (" + f.Code + ")"
	default:
		text += " has an unknown outcome (" + f.Code + ")"
	}

	if f.Op != "" {
		text += ", operation " + f.Op
	}
	return text
}
