package corpus

import (
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Pending holds operations that a member has accepted without the leader and that are not in the state yet.
// Queries include them as if they were. The zero Pending is empty.
type Pending struct {
	Signals map[string][]Observation  `json:"Signals"` // by item
	Hides   map[string]entity.HardNeg `json:"Hides"`   // by item, of the requesting user
}

// Observation is a pending signal.
type Observation struct {
	Type  string `json:"Type"`
	Milli uint64 `json:"Milli"` // weight in thousandths
	At    int64  `json:"At"`    // Unix ms
}

// Observe adds the pending signals of an item to its row. It skips types that the collection does not have,
// as the state machine will.
func (p Pending) Observe(c *entity.Collection, id string, row *entity.Row) {
	for _, o := range p.Signals[id] {
		if typ, ok := c.Type(o.Type); ok {
			row.Observe(typ, o.Milli, c.Mass(typ, o.Milli, o.At))
		}
	}
}

// Items returns the ids of items with pending signals, ascending.
func (p Pending) Items() []string { return slices.Sorted(maps.Keys(p.Signals)) }
