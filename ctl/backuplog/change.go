// Package backuplog finds the deletions and the changes of settings in the log of a backup store, and the target that restores the
// moment before each.
//
// The log has the requests of clients, but not their results, and the state in a full backup is not read. So a Change says how
// much the log reveals about its result.
package backuplog

import (
	"cmp"
	"slices"
	"time"
)

// The kinds of changes.
const (
	CollectionDeleted = "collection_deleted"
	ItemsDeleted      = "items_deleted"
	UsersDeleted      = "users_deleted"
	SettingsChanged   = "settings_changed"
	// SettingsDeclared creates a collection, or sets the settings of one whose earlier settings are not in the log.
	SettingsDeclared = "settings_declared"
)

// The results of changes. A request that surely had no effect is not a change.
const (
	Done = "done"
	// Requested means that the cluster may have refused the request, or that some of the deleted ids may not have existed.
	Requested = "requested"
	// ProbablyRefused means that the request conflicts with the settings that were requested before it.
	ProbablyRefused = "probably_refused"
)

// Change is the deletion of a collection, a burst of deletions in one, or a change of its settings.
type Change struct {
	Kind       string   `json:"kind"`
	Collection string   `json:"collection"`
	Count      uint64   `json:"count,omitempty"`    // of the ids in a burst
	Settings   []string `json:"settings,omitempty"` // the names of those that changed
	Result     string   `json:"result"`

	History     string    `json:"history"`
	Index       uint64    `json:"index"` // of the first entry
	LastIndex   uint64    `json:"last_index"`
	Time        time.Time `json:"time"` // of the first entry
	LastTime    time.Time `json:"last_time"`
	TimeInDoubt bool      `json:"time_in_doubt"` // of any of its entries

	// Target is STORE@TARGET for the newest state before the change that can be restored; empty: there is none.
	Target string `json:"target"`
	// Exact says that Target has every write before the first entry.
	Exact bool `json:"exact"`

	// timeSeparates says that the millisecond before Time is exactly the moment before the first entry.
	timeSeparates bool
}

// Options select the changes.
type Options struct {
	Since      time.Time     // Changes that ended earlier are left out; zero: none is.
	Collection string        // empty: all
	MinDeleted uint64        // the size of the smallest burst that is listed; at least 1
	Pause      time.Duration // A longer time without a deletion ends a burst; at least a second.
	Limit      int           // Only that many of the newest changes are kept; at least 1.
}

// newest keeps the newest changes, in bounded memory.
type newest struct {
	limit   int
	changes []*Change
	omitted int
}

func (n *newest) add(c *Change) {
	n.changes = append(n.changes, c)
	if len(n.changes)/2 > n.limit {
		n.trim()
	}
}

// trim sorts the changes, the oldest first, and drops those beyond the limit.
func (n *newest) trim() {
	slices.SortStableFunc(n.changes, func(a, b *Change) int {
		return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Index, b.Index))
	})
	excess := max(len(n.changes)-n.limit, 0)
	n.changes, n.omitted = n.changes[excess:], n.omitted+excess
}
