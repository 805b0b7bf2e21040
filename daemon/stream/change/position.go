package change

import (
	"fmt"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/api/position"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Package position defines these types, so that tidalctl can use them without the state.
type (
	History  = position.History
	Position = position.Position
)

// The special values of the fields of a Position.
const (
	BeginSnapshot = position.BeginSnapshot
	Whole         = position.Whole
)

// ParsePosition is position.Parse.
func ParsePosition(s string) (Position, error) { return position.Parse(s) }

// HistoryOf returns the name of a history. After a recovery, a cluster has another one.
func HistoryOf(c ident.ClusterID, h ident.History) History {
	sum := blake3.Sum256([]byte(c.String() + " " + h.String()))
	return History(fmt.Sprintf("%x", sum[:4]))
}
