package panel

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/state"
)

// change describes a commit's effect on one user's history or one alias block.
type change struct {
	revision uint64
	user     entity.User
	at       int64  // for interested: the signal's time in Unix milliseconds
	item     uint32 // for interested: item number or alias; for renumbered: the block
	kind     changeKind
}

const changeBytes = 40

type changeKind uint8

const (
	rewritten  changeKind = iota // The history must be reread from the store.
	deleted                      // The user was deleted.
	interested                   // The user has shown interest in an item.
	saw                          // The user has merely seen an item.
	renumbered                   // A block of aliases was written.
)

// mostArrivals is the maximum number of arrivals in a write that are logged individually. For more, rereading
// the history costs about the same and takes only one log entry.
const mostArrivals = 4

// appendChanges appends the changes that write makes to a user's history.
func appendChanges(all []change, revision uint64, write state.Write) []change {
	whole := change{revision: revision, user: entity.InteractionsUser(write.Key), kind: rewritten}
	if write.Op == state.OpDelete {
		whole.kind = deleted
	}
	if write.Op != state.OpAppend || len(write.Value) > mostArrivals*entity.ArrivalBytes {
		return append(all, whole)
	}

	for arrival := range slices.Chunk(write.Value, entity.ArrivalBytes) {
		next := whole
		x, ok := entity.ReadArrival(arrival)
		switch {
		case ok && x.Meaning == entity.Interest:
			next.kind = interested
			next.item = x.Item
			next.at = x.At
		case ok && x.Meaning == entity.Seen:
			next.kind = saw
		}
		all = append(all, next)
	}
	return all
}

// byUser groups changes by user, keeping each user's changes in commit order. Users are yielded in ascending
// order, which makes store lookups several times faster. Each slice is valid only until the next iteration.
func byUser(changes []change) iter.Seq[[]change] {
	type place struct {
		user  recommend.User
		index int
	}
	places := make([]place, 0, len(changes))
	for i := range changes {
		if changes[i].kind != renumbered {
			places = append(places, place{shortened(changes[i].user), i})
		}
	}
	slices.SortFunc(places, func(a, b place) int {
		if a.user != b.user {
			return cmp.Compare(a.user, b.user)
		}
		return a.index - b.index
	})

	return func(yield func([]change) bool) {
		var own []change
		for i, p := range places {
			own = append(own, changes[p.index])
			if i+1 < len(places) && places[i+1].user == p.user {
				continue
			}
			if !yield(own) {
				return
			}
			own = own[:0]
		}
	}
}

// follows reports whether the user's new history can be computed from h and changes alone. It can if the user
// has only seen items, or shown interests newer than all of h. A dislike or a backdated signal needs parts of
// the history that the panel does not keep.
func follows(h recommend.History, changes []change) bool {
	through := h.Through
	if through == 0 {
		return false
	}
	for _, x := range changes {
		switch {
		case x.kind == interested && x.at >= through:
			through = x.at
		case x.kind != saw:
			return false
		}
	}
	return true
}

// extended applies changes to h, keeping at most kept items. It returns false if h is unchanged. REQUIRES:
// follows(h, changes).
func extended(h recommend.History, changes []change, kept int) (recommend.History, bool) {
	var room [8]recommend.Interest
	news := room[:0] // newest first
	for _, x := range slices.Backward(changes) {
		if x.kind == interested && len(news) < kept && !has(news, x.item) {
			news = append(news, interestOf(x.item, x.at))
			h.Through = max(h.Through, x.at)
		}
	}
	if len(news) == 0 {
		return h, false
	}

	items := make([]recommend.Interest, 0, min(len(news)+len(h.Items), kept))
	items = append(items, news...)
	for _, x := range h.Items {
		if len(items) < kept && !has(news, x.Item) {
			items = append(items, x)
		}
	}
	h.Items = items
	return h, true
}

func has(interests []recommend.Interest, item uint32) bool {
	for _, x := range interests {
		if x.Item == item {
			return true
		}
	}
	return false
}

// interestOf returns the panel entry for an interest in item. at is in Unix milliseconds.
func interestOf(item uint32, at int64) recommend.Interest {
	return recommend.Interest{Item: item, Time: uint32(min(at/1000, math.MaxUint32))}
}
