package query

import (
	"cmp"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/text"
)

// Trending orders items by the falling score of their entity.Trend, then by falling mass. It is the only key of its Sort.
//
// Unlike the order by signals, this one changes with time. It is evaluated at the time of the collection's latest signal, and not
// by a clock, so that it is the same on every member, and from one page to the next while the data does not change.
var Trending = SortKey{Trend: true, Descending: true}

// Trending reports whether s is the order by trends.
func (s Sort) Trending() bool { return len(s) == 1 && s[0].Trend }

// LatestOf returns the part of a shard in SortKey.Latest. Errors: those of the store.
func LatestOf(view *state.View, c entity.Collection) (latest int64, err error) {
	table := columns.Open(view, &c)
	defer table.Close(&err)
	return table.Trends().Latest(), nil
}

// trending is an item with what the order Trending compares.
type trending struct {
	sortable
	score float64
	mass  entity.Mass
}

func (a *trending) compare(b *trending) int {
	if order := cmp.Or(cmp.Compare(b.score, a.score), b.mass.Compare(a.mass)); order != 0 {
		return order
	}
	return cmp.Compare(a.name(), b.name())
}

// bestTrending returns the first items of a set in the order Trending, at most limit, which is at least 1. It changes
// the set.
func (s *search) bestTrending(items text.Set, limit int) (best []*sortable, err error) {
	for _, x := range s.rising(items, limit) {
		best = append(best, &x.sortable)
		items.Delete(x.number)
	}
	if len(best) == limit {
		return best, nil
	}

	// No other item has a trend, so their masses decide.
	f := &feed{view: s.view, c: s.c.ID, schema: s.c, table: s.table, selects: items.Has, members: &members{items, items.Len()}}
	others, err := f.best(limit - len(best))
	for _, r := range others {
		best = append(best, &sortable{id: r.ID, number: r.number})
	}
	return best, err
}

// rising is bestTrending for the items whose score is above 0. It reads their rows by falling heat, until no other one can reach the
// last of them.
func (s *search) rising(items text.Set, limit int) (top []*trending) {
	trends := s.table.Trends()
	latest := max(trends.Latest(), s.r.Sort[0].Latest) // A shard may have applied later signals since it reported its latest one.
	s.moment = s.c.TrendsAt(latest)

	least := math.Inf(-1)
	var found []columns.Hot
	hot := makeQueue(trends.Blocks(latest), func(a, b columns.Hot) int { return cmp.Compare(a.Heat, b.Heat) })
	for len(hot.items) > 0 && hot.items[0].Heat >= least && s.table.Err() == nil {
		next := hot.pop()
		if next.IsBlock {
			found = trends.AppendItems(found[:0], next.Number, columns.BitsOf(items, next.Number), latest, least)
			for _, item := range found {
				hot.push(item)
			}
			continue
		}

		trend, mass := trends.Of(next.Number, s.moment)
		x := &trending{sortable{table: s.table, number: next.Number}, trend.Score(), mass}
		if x.score > 0 && (len(top) < limit || x.compare(top[0]) < 0) {
			top = keep(top, x, limit, (*trending).compare)
		}
		if len(top) == limit {
			least = math.Log2(top[0].score)
		}
	}
	slices.SortFunc(top, (*trending).compare)
	return top
}

// scoreTrends gives the hits of a search in the order Trending the scores of their trends, and the masses that break ties.
func (s *search) scoreTrends(hits []Hit) error {
	if !s.r.Sort.Trending() {
		return nil
	}
	var row entity.Row
	var key []byte
	for i := s.r.Skip; i < len(hits); i++ {
		h := &hits[i]
		key = entity.AppendRowKey(key[:0], s.c.ID, h.ID)
		if err := readRow(s.view, key, &row); err != nil {
			return err
		}
		trend := s.moment.Trend(row.Recent.Mass, row.Signals())
		h.Score, h.Mass = trend.Score(), row.Mass()
		if s.r.Explain {
			h.Trend = &trend
		}
	}
	return nil
}
