package journal

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// KindPinEnded is the kind of PinEnded.
const KindPinEnded Kind = "log_pin_ended"

// PinEnded: this member no longer keeps its log for another one, because the log reached its size limit or was kept
// for too long.
type PinEnded struct {
	Group ident.GroupID  `json:"group,string"`
	ID    ident.MemberID `json:"id,string"` // the member that fetched an artifact but has not caught up
	Name  string         `json:"name"`
	Index uint64         `json:"index"` // from which on the log was kept
}

func (PinEnded) Kind() Kind { return KindPinEnded }
func (f PinEnded) Text() string {
	return fmt.Sprintf("no longer keeps its log from index %d on for %s, which needs a new snapshot%s", f.Index, who(f.ID, f.Name), ofGroup(f.Group))
}
