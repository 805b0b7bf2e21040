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
// a write that came after the read. Beside a writer that keeps such items pending, the range shrinks too slowly. The read then waits for
// the end of the first whole entity.Round.
type Backlog struct {
	First, Last uint32
	Round       uint32 // the count of the round in which the read has arrived
}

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
		awaited = Backlog{First: 1, Last: math.MaxUint32, Round: index.Round.Count}
		if index.Next > 0 {
			awaited.Last = index.Next - 1
		}
	}
	if index.Left > 0 { // A walk concerns all items.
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
