package data

import "github.com/tidaldb/tidal/daemon/query"

// This file inserts pinned items into a page. Positions count the results of all pages. The cursor records which pinned items
// have been shown, so a rule that begins or ends between two pages neither repeats nor loses an item.

// expectPins plans w's page for pins, which are sorted by position. It returns how many of them follow the offset.
func (w *window) expectPins(pins []*pin) (following int) {
	var groups []string
	for _, x := range pins {
		group := w.distinct.GroupOf(&x.Ranked)
		groups = append(groups, group)
		if w.from.shown.Has(group) || w.from.pinned.Has(group) {
			continue
		}

		w.pins = append(w.pins, x)
		if x.position <= w.Offset {
			w.drop--
		} else {
			following++
		}
	}

	w.unranked = w.from.pinned.With(groups)
	return following
}

// spliced is a page with its pinned items.
type spliced[T any] struct {
	page []T
	// ranked and pinned count the items of either kind that are on the page, or that the offset has skipped.
	ranked, pinned int
}

// splice merges w's pins into the ranked items. isLast reports that no others follow, in which case the remaining pins move up.
func splice[T any](w window, items []T, isLast bool, itemOf func(query.Hit) T) (out spliced[T]) {
	if w.shards == nil { // items begins with those that the cursor skips.
		out.ranked = min(w.from.skips[0], len(items))
	}

	first := w.from.position() + 1
	for i := range w.Offset + w.limit {
		hasRanked, hasPin := out.ranked < len(items), out.pinned < len(w.pins)

		var next T
		switch {
		case hasPin && (w.pins[out.pinned].position <= first+i || isLast && !hasRanked):
			next = itemOf(w.pins[out.pinned].Hit)
			out.pinned++
		case hasRanked:
			next = items[out.ranked]
			out.ranked++
		default:
			return out
		}

		if i >= w.Offset {
			out.page = append(out.page, next)
		}
	}
	return out
}

// pinnedAfter returns the pinned items that have been shown once the first n of w.pins have.
func (w window) pinnedAfter(n int) query.Shown {
	groups := make([]string, n)
	for i, x := range w.pins[:n] {
		groups[i] = w.distinct.GroupOf(&x.Ranked)
	}
	return w.from.pinned.With(groups)
}
