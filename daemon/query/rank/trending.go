package rank

import (
	"cmp"
	"math"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// Trending orders items by descending entity.Trend score, then by descending mass. It must be the only key in
// its Sort.
//
// Unlike popularity, this order changes with time. It is evaluated at the time of the collection's latest
// signal rather than the current time, so it is the same on every member, and stable across pages while the
// data is unchanged.
var Trending = SortKey{Trend: true, Descending: true}

// Trending reports whether s is the order by trends.
func (s Sort) Trending() bool { return len(s) == 1 && s[0].Trend }

// trending is an item with its sort keys for Trending.
type trending struct {
	sortable
	score  float64 // with factor
	factor float64
	mass   entity.Mass
}

func (a *trending) compare(b *trending) int {
	if order := cmp.Or(cmp.Compare(b.score, a.score), cmp.Compare(b.factor, a.factor), b.mass.Compare(a.mass)); order != 0 {
		return order
	}
	return cmp.Compare(a.name(), b.name())
}

// trendOrder evaluates Trending at one point in time.
type trendOrder struct {
	corpus *corpus.Corpus
	trends columns.Trends
	latest int64 // the time of the latest signal, Unix ms
	moment entity.Moment

	steering *Steering
}

func newTrendOrder(c *corpus.Corpus, key SortKey, steering *Steering) *trendOrder {
	trends := c.Columns.Scores.Trends()
	latest := max(trends.Latest(), key.Latest) // A shard may have applied later signals since it reported its latest one.
	return &trendOrder{corpus: c, trends: trends, latest: latest, moment: c.Schema.TrendsAt(latest), steering: steering}
}

// first returns the top limit of items. limit must be at least 1.
func (o *trendOrder) first(items text.Set, limit int) (best []*sortable, err error) {
	for _, x := range o.rising(items, limit) {
		best = append(best, &x.sortable)
	}
	if len(best) == limit {
		return best, nil
	}

	// No other item has a trend, so their masses decide.
	rest := o.corpus.CopySet(items)
	for _, x := range best {
		rest.Delete(x.number)
	}
	if o.steering != nil {
		others, err := o.steering.first(o.corpus.Columns, selection.Exactly(o.corpus, rest), limit-len(best), signalOrder{corpus: o.corpus}, byFactor)
		for _, x := range others {
			best = append(best, &sortable{id: x.id, number: x.number})
		}
		return best, err
	}

	others, err := first(o.corpus.Columns, selection.Exactly(o.corpus, rest), limit-len(best), signalOrder{corpus: o.corpus})
	for _, x := range others {
		best = append(best, &sortable{id: x.id, number: x.number})
	}
	return best, err
}

// rising is like first, but returns only items with a positive score. It reads rows in descending order of
// heat until no remaining item can make the top.
func (o *trendOrder) rising(items text.Set, limit int) (top []*trending) {
	table, least := o.corpus.Columns, math.Inf(-1)
	highest := 1.0
	if o.steering != nil {
		const aboveRounding = 1 + 1.0/(1<<40)
		highest = o.steering.highest().Product() * aboveRounding
	}

	var found []columns.Hot
	hot := makeQueue(o.trends.Blocks(o.latest), func(a, b columns.Hot) int { return cmp.Compare(a.Heat, b.Heat) })
	for len(hot.items) > 0 && hot.items[0].Heat >= least && table.Err() == nil {
		next := hot.pop()
		if next.IsBlock {
			found = o.trends.AppendItems(found[:0], next.Number, columns.BitsOf(items, next.Number), o.latest, least)
			for _, item := range found {
				hot.push(item)
			}
			continue
		}

		trend, mass := o.trends.Of(next.Number, o.moment)
		factor := o.factorsOf(next.Number).Product()
		x := &trending{sortable{table: table, number: next.Number}, trend.Score() * factor, factor, mass}
		if x.score > 0 && (len(top) < limit || x.compare(top[0]) < 0) {
			top = keep(top, x, limit, (*trending).compare)
		}
		if len(top) == limit {
			least = math.Log2(top[0].score / highest)
		}
	}
	sortInTurn(table, top, (*trending).compare)
	return top
}

// score gives an entry the score of its trend, and the mass that breaks ties.
func (o *trendOrder) score(x *Entry) error {
	var row entity.Row
	if err := o.corpus.Row(x.ID, &row); err != nil {
		return err
	}
	trend := o.moment.Trend(row.Recent.Mass, row.Signals())
	x.Factors = o.factorsOf(x.Number)
	x.Score, x.Mass, x.Trend = trend.Score()*x.Factors.Product(), row.Mass(), &trend
	return nil
}

func (o *trendOrder) factorsOf(number uint32) Factors {
	if o.steering == nil {
		return Factors{}
	}
	return o.steering.factorsOf(number)
}
