// Package backuplog scans a backup store's archived log for deletions and settings changes. For each one, it
// finds the point-in-time recovery target just before it.
//
// The log records clients' requests but not their results, and the scan does not read the state in full
// backups. Change.Result therefore indicates how certain it is that a change took effect.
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

// These are the values of Change.Result. Requests that definitely had no effect are not reported.
const (
	Done = "done"
	// Requested means that the cluster may have refused the request, or that some of the deleted ids may not have existed.
	Requested = "requested"
	// ProbablyRefused means that the request conflicts with the settings that were requested before it.
	ProbablyRefused = "probably_refused"
)

// Change is a collection deletion, a burst of item or user deletions, or a change to a collection's settings.
type Change struct {
	Kind       string   `json:"kind"`
	Collection string   `json:"collection"`
	Count      uint64   `json:"count,omitempty"`    // number of ids in a burst
	Settings   []string `json:"settings,omitempty"` // names of the changed settings
	Result     string   `json:"result"`

	History     string    `json:"history"`
	Index       uint64    `json:"index"` // taken from the first entry
	LastIndex   uint64    `json:"last_index"`
	Time        time.Time `json:"time"` // taken from the first entry
	LastTime    time.Time `json:"last_time"`
	TimeInDoubt bool      `json:"time_in_doubt"` // set if any entry's timestamp is uncertain

	// Target is the STORE@TARGET of the newest restorable state before the change, or empty if there is none.
	Target string `json:"target"`
	// Exact means that Target includes every write before the first entry.
	Exact bool `json:"exact"`

	// timeSeparates means that restoring to one millisecond before Time yields exactly the state before the
	// first entry.
	timeSeparates bool
}

// Options selects which changes are reported.
type Options struct {
	Since      time.Time     // If set, changes that ended earlier are omitted.
	Collection string        // If empty, all collections are included.
	MinDeleted uint64        // the size of the smallest burst that is listed; at least 1
	Pause      time.Duration // A longer time without a deletion ends a burst; at least a second.
	Limit      int           // maximum number of changes, keeping the newest; at least 1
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
