package query

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/rank"
)

// This file reserves positions for unseen items in a personalized feed that includes the seen ones. A regular
// customer has enough favourites to fill many pages, so no formula for scores could guarantee new items a share.
//
// What a position gets depends only on its number and on the items that are left. Pages of any size therefore add up
// to the same list. That list takes the seen items in their order, and the unseen items in theirs, so two counts
// describe what earlier pages have taken from a shard.

// unseenInterval is the distance between the positions that are reserved for unseen items.
const unseenInterval = 6

// Positions locates the results of a request in the whole feed. That starts with Skipped results, which the request
// ranks again, and continues with Shown results, which it leaves out.
type Positions struct{ Skipped, Shown int }

// isReserved reports whether the request's result with the given index is reserved for an unseen item.
func (p Positions) isReserved(index int) bool {
	position := index + 1
	if index >= p.Skipped {
		position += p.Shown
	}
	return position%unseenInterval == 0
}

// Consumed counts the best seen and the best unseen items of a shard that earlier pages have taken. Members exchange it
// as JSON.
type Consumed struct {
	Seen   int `json:"seen,omitempty"`
	Unseen int `json:"unseen,omitempty"`
}

// Total returns the number of consumed items.
func (c Consumed) Total() int { return c.Seen + c.Unseen }

// after returns the order first without the consumed items.
func (c Consumed) after(first func(limit int) (rank.Ranking, error)) func(limit int) (rank.Ranking, error) {
	if c.Total() == 0 {
		return first
	}

	return func(limit int) (rank.Ranking, error) {
		ranking, err := first(c.Total() + limit)
		ranked := len(ranking.Entries)

		left := c
		rest := slices.DeleteFunc(ranking.Entries, func(x rank.Entry) bool {
			count := &left.Unseen
			if x.Seen {
				count = &left.Seen
			}
			*count--
			return *count >= 0
		})
		ranking.Total -= ranked - len(rest)
		ranking.Entries = rest[:min(len(rest), limit)]
		return ranking, err
	}
}

// markingSeen returns the order first, with Entry.Seen set for the items with the given numbers.
func markingSeen(items *corpus.Corpus, numbers []uint32, first func(limit int) (rank.Ranking, error)) func(limit int) (rank.Ranking, error) {
	seen := items.NewSet()
	for _, number := range numbers {
		seen.Add(number)
	}

	return func(limit int) (rank.Ranking, error) {
		ranking, err := first(limit)
		for i := range ranking.Entries {
			x := &ranking.Entries[i]
			x.Seen = seen.Has(x.Number)
		}
		return ranking, err
	}
}

// candidates is a ranked list, with the name of each item's group.
type candidates[T any] struct {
	items  []T
	groups []string
}

// take removes and returns the best item whose group is not in taken, and adds its group. ok is false if there is none.
func (c *candidates[T]) take(taken map[string]bool) (item T, ok bool) {
	for i, group := range c.groups {
		if !taken[group] {
			taken[group] = true
			item = c.items[i]
			c.items = c.items[i+1:]
			c.groups = c.groups[i+1:]
			return item, true
		}
	}

	*c = candidates[T]{}
	return item, false
}

// interleave gives each reserved position the best remaining item of unseen, and every other position that of all.
// The result is as long as all. unfilled is the number of reserved positions for which unseen had no item left.
func interleave[T any](all, unseen candidates[T], positions Positions) (results []T, unfilled int) {
	results = make([]T, len(all.items))
	taken := make(map[string]bool, len(results))
	for i := range results {
		var ok bool
		if positions.isReserved(i) {
			results[i], ok = unseen.take(taken)
			if !ok {
				unfilled++
			}
		}
		if !ok {
			results[i], _ = all.take(taken) // Only i of its groups are taken, so one is left.
		}
	}
	return results, unfilled
}

// Mix interleaves the top items of a sharded collection with its top unseen items. Each list has at most one item of
// each group. unfilled is the number of reserved positions for which unseen had no item left.
func Mix(all, unseen []Ranked, d Distinct, positions Positions) (items []Ranked, unfilled int) {
	candidatesOf := func(items []Ranked) candidates[Ranked] {
		groups := make([]string, len(items))
		for i := range items {
			groups[i] = d.GroupOf(&items[i])
		}
		return candidates[Ranked]{items, groups}
	}
	return interleave(candidatesOf(all), candidatesOf(unseen), positions)
}

// mixed is like Mix for the orders of one store. g may be nil.
func mixed(first, firstUnseen func(limit int) (rank.Ranking, error), g *grouping, positions Positions) func(limit int) (rank.Ranking, error) {
	return func(limit int) (rank.Ranking, error) {
		unseen, err := firstUnseen(limit)
		if err != nil {
			return rank.Ranking{}, err
		}
		unseenGroups, err := g.namesOf(unseen.Entries)
		if err != nil {
			return rank.Ranking{}, err
		}

		// This list decides the length of the result, so it comes last: g reports whether the last one was cut.
		all, err := first(limit)
		if err != nil {
			return rank.Ranking{}, err
		}
		groups, err := g.namesOf(all.Entries)
		if err != nil {
			return rank.Ranking{}, err
		}

		all.Entries, _ = interleave(candidates[rank.Entry]{all.Entries, groups}, candidates[rank.Entry]{unseen.Entries, unseenGroups}, positions)
		return all, nil
	}
}
