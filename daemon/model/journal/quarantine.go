package journal

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// The kinds of this file.
const (
	KindQuarantineEnded Kind = "quarantine_ended"
	KindReseededAgain   Kind = "reseeded_again"
	KindUnresolved      Kind = "divergence_unresolved"
	KindKeptCleared     Kind = "kept_cleared"
)

// QuarantineEnded: the data of a replica is sound again.
type QuarantineEnded struct {
	Group ident.GroupID `json:"group,string"`
	Cause string        `json:"cause"` // that put it there
}

func (QuarantineEnded) Kind() Kind { return KindQuarantineEnded }
func (f QuarantineEnded) Text() string {
	return fmt.Sprintf("is no longer quarantined (%s)%s", f.Cause, ofGroup(f.Group))
}

// ReseededAgain is a replica that was installed more than once without a verified state in between.
type ReseededAgain struct {
	Group ident.GroupID `json:"group,string"`
	InRow int           `json:"in_a_row"`
}

func (ReseededAgain) Kind() Kind { return KindReseededAgain }
func (f ReseededAgain) Text() string {
	return fmt.Sprintf("received new data %d times without a successful check of its state in between%s", f.InRow, ofGroup(f.Group))
}

// Unresolved is a check at which voters have different states and none has a majority.
type Unresolved struct {
	Group ident.GroupID `json:"group,string"`
	Index uint64        `json:"index"` // of the check
}

func (Unresolved) Kind() Kind { return KindUnresolved }
func (f Unresolved) Text() string {
	return fmt.Sprintf("the voters have different states at index %d, and none has a majority: tidalctl verify%s", f.Index, ofGroup(f.Group))
}
func (f Unresolved) Same() string { return fmt.Sprintf("%s/%s/%d", KindUnresolved, f.Group, f.Index) }

// KeptCleared: replaced data was removed, on request or for its room.
type KeptCleared struct {
	Group ident.GroupID `json:"group,string"`
	Dirs  int           `json:"dirs"`
	Bytes int64         `json:"bytes"`
}

func (KeptCleared) Kind() Kind { return KindKeptCleared }
func (f KeptCleared) Text() string {
	return fmt.Sprintf("removed old data: %d directories, %d bytes%s", f.Dirs, f.Bytes, ofGroup(f.Group))
}
