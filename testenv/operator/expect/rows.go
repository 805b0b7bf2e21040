// Package expect computes which data a cluster must have, may have and must not have, from the outcomes that its
// clients and operators saw.
//
// Data is modelled as a set of rows. Workloads give each write a row of its own, so the order of writes does not
// matter, and a signal that is counted twice is visible.
package expect

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// KindRule is the kind of a Row that stands for one version of a merchandising rule.
const KindRule = "rule"

// Row identifies an item, an item's embedding or signals, a user's request to hide an item, or a merchandising rule.
type Row struct {
	Collection string
	Kind       string // api.KindItem, api.KindEmbedding, api.KindSignal, api.KindHardNeg or KindRule
	Item       string // for KindRule, the rule's name
	User       string // only for api.KindHardNeg

	Pinned, Hidden string // only for KindRule: the ids of its items, separated by commas
}

func (r Row) String() string {
	if r.Kind == KindRule {
		return fmt.Sprintf("rule %s/%s that pins %s and hides %s", r.Collection, r.Item, r.Pinned, r.Hidden)
	}
	return strings.TrimSpace(fmt.Sprintf("%s %s/%s %s", r.Kind, r.Collection, r.Item, r.User))
}

// Rows holds the number of signals for each signal row, and 1 for every other row.
type Rows map[Row]uint64

// Only returns the rows for which keep is true.
func (r Rows) Only(keep func(Row) bool) Rows {
	kept := maps.Clone(r)
	maps.DeleteFunc(kept, func(row Row, _ uint64) bool { return !keep(row) })
	return kept
}

// Differences returns the rows in which r and other differ, in a stable order.
func (r Rows) Differences(other Rows) []Row {
	differing := map[Row]bool{}
	for _, rows := range []Rows{r, other} {
		for row := range rows {
			if r[row] != other[row] {
				differing[row] = true
			}
		}
	}
	return sorted(differing)
}

func sorted[V any](rows map[Row]V) []Row {
	return slices.SortedFunc(maps.Keys(rows), func(a, b Row) int { return cmp.Compare(a.String(), b.String()) })
}

// Replica builds Rows from a change feed, as a consumer does. The zero value is empty. It is not safe for concurrent use.
type Replica struct {
	rows Rows
	// asOf holds the log index of each signal row from a snapshot. The changes after the snapshot can repeat its signals.
	asOf map[Row]uint64
}

// Rows returns a copy of the replica's rows.
func (r *Replica) Rows() Rows { return maps.Clone(r.rows) }

// Apply applies a change or a snapshot row. The beginning of a snapshot clears the replica.
func (r *Replica) Apply(c api.Change) {
	if r.rows == nil || c.Kind == api.KindSnapshot && c.Phase == "begin" {
		r.rows = Rows{}
		r.asOf = map[Row]uint64{}
	}

	row := Row{Collection: c.Collection, Kind: c.Kind, Item: c.Item}
	switch c.Kind {
	case api.KindItem, api.KindEmbedding:
		r.rows[row] = 1
	case api.KindSignal:
		if r.asOf[row] == 0 || logIndex(c.ID) > r.asOf[row] {
			r.rows[row]++
		}
	case api.KindTotals:
		row.Kind = api.KindSignal
		r.asOf[row] = c.AsOf
		r.rows[row] = 0
		for _, total := range c.Totals {
			r.rows[row] += total.Count
		}
	case api.KindHardNeg:
		row.User = c.User
		r.rows[row] = 1
		if c.Op == "unhide" {
			delete(r.rows, row)
		}
	case api.KindSchema:
		r.replaceRules(c.Collection, c.Schema)
	case api.KindDelete:
		if c.KeepActivity {
			row.Kind = api.KindItem
			delete(r.rows, row)
		} else {
			r.remove(OfItem(c.Collection, c.Item))
		}
	case api.KindDeleteUser:
		r.remove(OfUser(c.User, c.Collection))
	case api.KindDeleteCollection:
		r.remove(OfCollection(c.Collection))
	}
}

func (r *Replica) replaceRules(collection string, schema *api.Schema) {
	r.remove(func(row Row) bool { return row.Collection == collection && row.Kind == KindRule })
	if schema == nil || schema.Search == nil {
		return
	}

	for name, rule := range schema.Search.Rules {
		var pinned []string
		for _, pin := range rule.Pin {
			pinned = append(pinned, pin.ID)
		}

		row := Row{Collection: collection, Kind: KindRule, Item: name, Pinned: strings.Join(pinned, ","), Hidden: strings.Join(rule.Hide, ",")}
		r.rows[row] = 1
	}
}

func (r *Replica) remove(matches func(Row) bool) {
	for row := range r.rows {
		if matches(row) {
			delete(r.rows, row)
			delete(r.asOf, row)
		}
	}
}

// logIndex returns the log index in a change's id, which has the form HISTORY-INDEX or HISTORY-INDEX-RECORD.
func logIndex(id string) uint64 {
	_, rest, _ := strings.Cut(id, "-")
	digits, _, _ := strings.Cut(rest, "-")
	index, _ := strconv.ParseUint(digits, 10, 64) // An invalid id gives 0, and the comparison then shows the missing signal.
	return index
}

// OfCollection matches the rows that deleting a collection removes.
func OfCollection(collection string) func(Row) bool {
	return func(r Row) bool { return r.Collection == collection }
}

// OfItem matches the rows that deleting an item removes.
func OfItem(collection, item string) func(Row) bool {
	return func(r Row) bool { return r.Collection == collection && r.Item == item && r.Kind != api.KindHardNeg }
}

// OfRule matches every version of the named rule.
func OfRule(collection, name string) func(Row) bool {
	return func(r Row) bool { return r.Collection == collection && r.Item == name && r.Kind == KindRule }
}

// OfUser matches the rows that deleting a user from the given collections removes.
func OfUser(user string, collections ...string) func(Row) bool {
	return func(r Row) bool { return r.User == user && slices.Contains(collections, r.Collection) }
}
