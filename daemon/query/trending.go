package query

import (
	"cmp"
	"math/bits"
	"slices"
	"strings"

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
func LatestOf(view *state.View, c entity.Collection) (int64, error) {
	table, err := columns.Of(view, c.ID)
	if err != nil {
		return 0, err
	}
	trends, err := table.Trends()
	if err != nil {
		return 0, err
	}
	return trends.Latest(), nil
}

// trends returns the recent signals, and the moment at which the search evaluates them.
func (s *search) trends() (*columns.Columns, *columns.Trends, entity.Moment, error) {
	table, err := s.table()
	if err != nil {
		return nil, nil, entity.Moment{}, err
	}
	trends, err := table.Trends()
	if err != nil {
		return nil, nil, entity.Moment{}, err
	}
	// A shard may have applied later signals since it reported its latest one.
	return table, trends, s.c.TrendsAt(max(trends.Latest(), s.r.Sort[0].Latest)), nil
}

// trending is an item with what the order Trending compares.
type trending struct {
	number uint32
	score  float64
	mass   entity.Mass
}

// bestTrending returns the first items of a set in the order Trending, at most the limit of the request, which is at least 1.
//
// The last of the best items so far is a bar for later ones. A group of items whose recent signals cannot reach the bar is skipped.
func (s *search) bestTrending(items text.Set) ([]*sortable, error) {
	table, trends, moment, err := s.trends()
	if err != nil {
		return nil, err
	}
	compare := func(a, b trending) int {
		if order := cmp.Or(cmp.Compare(b.score, a.score), b.mass.Compare(a.mass)); order != 0 {
			return order
		}
		return strings.Compare(table.ID(a.number), table.ID(b.number))
	}
	limit := s.r.Limit
	var top []trending
	var bar trending // number 0: there is none yet

	for group, set := range slices.Backward(items) { // new items have high numbers, and trend more often than old ones
		if set == 0 || moment.Bound(trends.Peak(uint32(group))) < bar.score {
			continue
		}
		for ; set != 0; set &= set - 1 {
			n := uint32(group*columns.TrendGroup + bits.TrailingZeros64(set))
			x := trending{number: n, score: moment.Trend(trends.Of(n)).Score()}
			if x.score < bar.score || !table.Has(n) {
				continue
			}
			x.mass = table.Mass(n)
			if bar.number != 0 && compare(x, bar) > 0 {
				continue
			}
			top = keep(top, x, limit, compare)
			if len(top) == limit {
				bar = top[0]
			}
		}
	}
	slices.SortFunc(top, compare)
	best := make([]*sortable, len(top))
	for i, x := range top {
		best[i] = &sortable{id: table.ID(x.number), number: x.number}
	}
	return best, nil
}

// scoreTrends gives the hits of a search in the order Trending the scores of their trends, and the masses that break ties.
func (s *search) scoreTrends(hits []Hit) error {
	if !s.r.Sort.Trending() || len(hits) <= s.r.Skip {
		return nil
	}
	_, _, moment, err := s.trends()
	if err != nil {
		return err
	}
	var row entity.Row
	var key []byte
	for i := s.r.Skip; i < len(hits); i++ {
		h := &hits[i]
		key = entity.AppendRowKey(key[:0], s.c.ID, h.ID)
		if err := readRow(s.view, key, &row); err != nil {
			return err
		}
		trend := moment.Trend(row.Recent.Mass, row.Signals())
		h.Score, h.Mass = trend.Score(), row.Mass()
		if s.r.Explain {
			h.Trend = &trend
		}
	}
	return nil
}
