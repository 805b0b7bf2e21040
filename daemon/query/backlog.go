package query

import (
	"math"

	"github.com/tidaldb/tidal/daemon/closing"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/state"
)

// Backlog is a range of item numbers that has all pending items for which a read waits. The zero Backlog stands for all that are pending
// now.
//
// Items are indexed by ascending number, so the range shrinks from below. An item that has left it may become pending again, but then by
// a write that came after the read.
type Backlog struct{ First, Last uint32 }

// BacklogOf returns what is left of a backlog in a view, and about how many items are not indexed yet; 0: none that it waits for. Errors:
// those of the store.
func BacklogOf(view *state.View, c entity.Collection, awaited Backlog) (left Backlog, unindexed uint64, err error) {
	items := corpus.Open(view, &c)
	defer items.Close(&err)
	unindexed = items.Unindexed()
	if unindexed == 0 {
		return awaited, 0, nil
	}

	index := items.Columns.Index()
	if awaited == (Backlog{}) {
		awaited = Backlog{First: 1, Last: math.MaxUint32}
		if index.Next > 0 {
			awaited.Last = index.Next - 1
		}
	}
	if index.Left > 0 { // A walk concerns all items.
		return awaited, unindexed, nil
	}

	_, upper := entity.PendingBounds(c.ID)
	pending := view.Iter(entity.AppendPendingKey(nil, c.ID, awaited.First), upper)
	defer closing.Into(&err, pending)
	if !pending.First() || entity.NumberIn(pending.Key()) > awaited.Last {
		return awaited, 0, nil
	}
	return Backlog{First: entity.NumberIn(pending.Key()), Last: awaited.Last}, unindexed, nil
}
