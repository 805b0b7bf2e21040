package query

import (
	"math"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/state"
)

// Backlog is a range of item numbers that covers all the pending items a read is waiting for. The zero
// Backlog means all items that are pending now.
//
// Items are indexed in ascending order, so the range shrinks from below. An item that has left the range may
// become pending again, but only through a write that came after the read. If a concurrent writer keeps
// making items pending, the range shrinks too slowly, so the read also stops waiting once a full entity.Round
// has passed.
type Backlog struct {
	First, Last uint32
	Round       uint32 // the indexing round in which the read arrived
}

// BacklogOf returns the part of awaited that is still pending in view, and the approximate number of
// unindexed items. That number is 0 once none of the awaited items are pending.
func BacklogOf(view *state.View, c entity.Collection, awaited Backlog) (left Backlog, unindexed uint64, err error) {
	items := corpus.Open(view, &c)
	defer items.Close(&err)
	unindexed = items.Unindexed()
	if unindexed == 0 {
		return awaited, 0, nil
	}

	index := items.Columns.Index()
	if awaited == (Backlog{}) {
		awaited = Backlog{First: 1, Last: math.MaxUint32, Round: index.Round.Count}
		if index.Next > 0 {
			awaited.Last = index.Next - 1
		}
	}
	if index.Left > 0 { // A reindexing pass affects all items.
		return awaited, unindexed, nil
	}

	wasEmpty, hadWholeRound := index.Round.Count < awaited.Round, index.Round.Count > awaited.Round+1
	if wasEmpty || hadWholeRound {
		return awaited, 0, nil
	}

	_, upper := entity.PendingBounds(c.ID)
	pending := view.Iter(entity.AppendPendingKey(nil, c.ID, awaited.First), upper)
	defer closing.Into(&err, pending)
	if !pending.First() || entity.NumberIn(pending.Key()) > awaited.Last {
		return awaited, 0, nil
	}
	awaited.First = entity.NumberIn(pending.Key())
	return awaited, unindexed, nil
}
