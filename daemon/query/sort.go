package query

import (
	"bytes"
	"cmp"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/filter/column"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/text"
)

// Sort orders items by its first key, those that are equal in it by the second, and so on, and finally by rising id.
type Sort []SortKey

// SortKey orders items by the values of an attribute, as filter.CompareValues does. An item with several values is placed by the
// one that comes first. Items without a value come last in both directions.
type SortKey struct {
	Attribute  string `json:"Attribute"` // a path, "id" or api.SortByScore; empty: the index of the entry that created the item
	Descending bool   `json:"Descending"`
	// Trend is set in the key Trending. In a shard, Latest is the time of the latest signal in all shards, Unix ms.
	Trend  bool  `json:"Trend,omitempty"`
	Latest int64 `json:"Latest,omitempty"`
}

// Newest puts the items that were created last first.
var Newest = SortKey{Descending: true}

const sortByID = "id"

// HasScore reports whether a key of s is the score. That needs ident.CapLasting in a shard.
func (s Sort) HasScore() bool {
	return slices.ContainsFunc(s, func(k SortKey) bool { return k.Attribute == api.SortByScore })
}

// IsAttribute reports whether k orders by values that an item may lack.
func (k SortKey) IsAttribute() bool {
	return k.Attribute != "" && k.Attribute != sortByID && k.Attribute != api.SortByScore
}

// direct turns the result of an ascending comparison into that of k.
func (k SortKey) direct(order int) int {
	if k.Descending {
		return -order
	}
	return order
}

// compare orders two raw scalars; an empty one stands for no value.
func (k SortKey) compare(a, b []byte) int {
	if len(a) == 0 || len(b) == 0 {
		return cmp.Compare(len(b), len(a))
	}
	if bytes.Equal(a, b) {
		return 0
	}
	return k.direct(filter.CompareValues(a, b))
}

// first returns the one of two raw scalars by which an item with both is placed. best is nil if there is none yet.
func (k SortKey) first(best, value []byte) []byte {
	if value[0] != 'n' && k.compare(value, best) < 0 {
		return value
	}
	return best
}

// sortable is an item with what a Sort compares.
type sortable struct {
	id     string           // empty: not read yet, see name
	table  *columns.Columns // has the id
	values [][]byte         // for each key; empty: it has none
	texts  *cutTexts        // nil: the values are whole
	wholes [][]byte         // for each key, see cutTexts; empty: not read yet
	number uint32
	lead   filter.Abbreviation // of values[0]; 0: not known, or there is no value

	// These decide the key api.SortByScore, in this order.
	relevance float64
	signals   entity.Mass
}

// name returns the id of the item. Most comparisons are decided without it.
func (x *sortable) name() string {
	if x.id == "" {
		x.id = x.table.ID(x.number)
	}
	return x.id
}

func (s Sort) compare(a, b *sortable) int {
	if a.lead != b.lead && a.lead != 0 && b.lead != 0 {
		return s[0].direct(cmp.Compare(a.lead, b.lead))
	}
	for i, k := range s {
		if k.Attribute == sortByID {
			return k.direct(strings.Compare(a.name(), b.name()))
		}
		order := k.compare(a.values[i], b.values[i])
		if order == 0 && a.texts.isCut(a, i) {
			order = k.compare(a.texts.whole(a, i, k), b.texts.whole(b, i, k))
		}
		if k.Attribute == api.SortByScore {
			order = k.direct(cmp.Or(cmp.Compare(a.relevance, b.relevance), a.signals.Compare(b.signals)))
		}
		if order != 0 {
			return order
		}
	}
	return strings.Compare(a.name(), b.name())
}

// Comparer returns a function that orders items with their documents, to merge the results of shards. It reads the values of each
// item once, and is not safe for concurrent use.
func (s Sort) Comparer() func(a, b Ranked) int {
	known := map[string]*sortable{}
	of := func(r Ranked) *sortable {
		x := known[r.ID]
		if x == nil {
			x = &sortable{id: r.ID, values: make([][]byte, len(s)), relevance: r.Score, signals: r.Mass}
			for i, k := range s {
				if k.Attribute == "" {
					x.values[i] = strconv.AppendUint(nil, r.Created, 10)
					continue
				}
				for value := range filter.Values(r.Attrs, k.Attribute) {
					x.values[i] = k.first(x.values[i], value)
				}
			}
			known[r.ID] = x
		}
		return x
	}
	return func(a, b Ranked) int { return s.compare(of(a), of(b)) }
}

// sorter finds the first items in the order of a Sort.
//
// It collects items until it has twice the limit, and then keeps the better half. The last item of that half is a bar that later
// items must pass. It visits the blocks by the bounds of the first key, so most blocks are never read.
type sorter struct {
	keys       Sort
	limit      int
	table      *columns.Columns
	attributes []*columns.Attribute // of each key; nil: it is the id or the score
	score      func(*sortable)      // sets the score of an item
	texts      cutTexts

	top, unused []*sortable
	bar         *sortable // nil: there is none yet
	hopeful     []promise // scratch
}

// sortablesAtOnce is how many items a sorter allocates room for at a time.
const sortablesAtOnce = 64

// promise is a block or an item, with the best that its first key can be. See sorter.rising.
type promise struct {
	number uint32
	best   filter.Abbreviation
}

// inOrder iterates over the numbers of promises from the best one on, until the bar dismisses the rest.
func (x *sorter) inOrder(promises []promise) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		q := makeQueue(promises, func(a, b promise) int {
			if a.best != b.best {
				return cmp.Compare(a.best, b.best)
			}
			return cmp.Compare(b.number, a.number)
		})
		for len(q.items) > 0 && !x.dismisses(q.items[0].best) {
			if !yield(q.pop().number) {
				return
			}
		}
	}
}

// rising turns an abbreviation of the first key into a number that is higher for an earlier place.
func (x *sorter) rising(short filter.Abbreviation) filter.Abbreviation {
	if x.keys[0].Descending {
		return short
	}
	return ^short
}

// promise returns that of a block.
func (x *sorter) promise(block uint32) promise {
	if x.attributes[0] == nil {
		return promise{block, math.MaxUint64}
	}
	bounds := x.attributes[0].Bounds(block)
	if bounds.Empty() {
		return promise{number: block}
	}
	return promise{block, max(x.rising(bounds.Low), x.rising(bounds.High))}
}

// dismisses reports that an item whose first key is at best so high comes after the bar.
func (x *sorter) dismisses(best filter.Abbreviation) bool {
	return x.bar != nil && x.bar.lead != 0 && best < x.rising(x.bar.lead)
}

// visit offers some items of a block.
func (x *sorter) visit(block uint32, items *column.Bits) {
	if x.attributes[0] == nil {
		x.visitIn(&column.Block{}, block, items)
		return
	}
	for first, some := range x.attributes[0].Blocks(block, items) {
		x.visitIn(first, block, some)
	}
}

// visitIn offers some items of a block, whose values for the first key are in first.
func (x *sorter) visitIn(first *column.Block, block uint32, items *column.Bits) {
	x.hopeful = x.hopeful[:0]
	tied := true
	for offset := range items.All {
		item := promise{number: block*column.BlockItems + offset}
		for _, code := range first.Codes(offset) {
			item.best = max(item.best, x.rising(first.Abbreviation(code)))
		}
		if !x.dismisses(item.best) {
			x.hopeful = append(x.hopeful, item)
			tied = tied && item.best == x.hopeful[0].best
		}
	}

	if tied { // Ordering them would dismiss none.
		for _, item := range x.hopeful {
			x.offer(first, item.number)
		}
		return
	}
	for n := range x.inOrder(x.hopeful) {
		x.offer(first, n)
	}
}

func (x *sorter) offer(first *column.Block, n uint32) {
	if len(x.unused) == 0 {
		count := min(2*x.limit, sortablesAtOnce)
		items, values := make([]sortable, count), make([][]byte, count*len(x.keys))
		for i := range items {
			items[i].values = values[i*len(x.keys) : (i+1)*len(x.keys)]
			x.unused = append(x.unused, &items[i])
		}
	}

	item := x.unused[len(x.unused)-1]
	x.read(item, first, n)
	if x.bar != nil && x.keys.compare(item, x.bar) > 0 {
		return
	}
	x.top = append(x.top, item)
	x.unused = x.unused[:len(x.unused)-1]
	if x.bar == nil || len(x.top)-x.limit >= x.limit {
		x.trim()
	}
}

// trim keeps the first limit items, if there are so many, and makes the last of them the bar.
func (x *sorter) trim() {
	if len(x.top) >= x.limit {
		slices.SortFunc(x.top, x.keys.compare)
		x.unused = append(x.unused, x.top[x.limit:]...)
		x.top = x.top[:x.limit]
		x.bar = x.top[x.limit-1]
	}
}

// read fills item with the item that has the number n, and its values for the first key in first.
func (x *sorter) read(item *sortable, first *column.Block, n uint32) {
	*item = sortable{table: x.table, texts: &x.texts, number: n, values: item.values, wholes: item.wholes}
	for i := range item.wholes {
		item.wholes[i] = item.wholes[i][:0]
	}

	for i, k := range x.keys {
		if k.Attribute == api.SortByScore {
			x.score(item)
			continue
		}
		if x.attributes[i] == nil {
			item.name() // now, while the ids are read in order
			continue
		}

		b := first
		if i > 0 {
			b = x.attributes[i].BlockOf(n)
		}
		value, short := k.firstIn(b, n%column.BlockItems)
		if i == 0 {
			item.lead = short
		}

		// The value is copied, or the best items would keep all their blocks in memory.
		room := cap(item.values[i])
		item.values[i] = append(item.values[i][:0], value...)
		x.table.Hold(cap(item.values[i]) - room)
	}
}

// firstIn returns the value by which k places an item of a block, and its abbreviation. They are nil and 0 if the item has no value.
func (k SortKey) firstIn(b *column.Block, offset uint32) (first []byte, short filter.Abbreviation) {
	for _, code := range b.Codes(offset) {
		// Abbreviations decide most comparisons within a long list.
		order := k.direct(cmp.Compare(b.Abbreviation(code), short))
		if first == nil || order < 0 || order == 0 && k.compare(b.Value(code), first) < 0 {
			first = b.Value(code)
			short = b.Abbreviation(code)
		}
	}
	return first, short
}

// sorted returns the first of some items in the order of SearchRequest.Sort, without those that were shown. It may change the set,
// which is one of s.table.
func (s *search) sorted(items text.Set) (top []*sortable, err error) {
	switch {
	case s.r.Limit <= 0:
		return nil, nil
	case s.r.Sort.Trending():
		top, err = s.bestTrending(items, s.needed())
	default:
		top, err = s.bestByKeys(items, s.needed())
	}

	if s.r.Shown.Len() > 0 {
		top = slices.DeleteFunc(top, func(x *sortable) bool { return s.r.Shown.Has(x.name()) })
	}
	return top[:min(len(top), s.r.Limit)], err
}

// bestByKeys returns the first items of a set by the values of their attributes, at most limit, which is at least 1.
func (s *search) bestByKeys(items text.Set, limit int) ([]*sortable, error) {
	x := sorter{keys: s.r.Sort, limit: limit, table: s.table, attributes: make([]*columns.Attribute, len(s.r.Sort))}
	for i, k := range x.keys {
		if k.Attribute == "" {
			x.attributes[i] = s.table.Created()
		} else if k.IsAttribute() {
			x.attributes[i] = s.table.Attribute(k.Attribute)
		}
	}
	x.texts.columns = x.attributes
	x.score = func(item *sortable) { item.signals = s.table.Mass(item.number) }
	if len(s.words) > 0 {
		scored := s.sortedCandidates()
		x.score = func(item *sortable) { item.relevance = float64(scored(item.number).score) }
	}

	promises := make([]promise, 0, s.table.Blocks())
	for block := range s.blocksOf(items) {
		promises = append(promises, x.promise(block))
	}

	for block := range x.inOrder(promises) {
		if err := s.table.Err(); err != nil {
			return nil, err
		}
		x.visit(block, columns.BitsOf(items, block))
	}
	slices.SortFunc(x.top, x.keys.compare)
	return x.top[:min(len(x.top), x.limit)], nil
}

// bySort returns the items that the filter selects in the order of SearchRequest.Sort, with their signal scores.
func (s *search) bySort() (SearchResult, error) {
	f, out, err := s.selected()
	if err != nil {
		return out, err
	}
	top, err := s.sorted(s.selectedSet())
	if err != nil {
		return out, err
	}
	out.Hits = make([]Hit, len(top))
	for i := min(s.r.Skip, len(top)); i < len(top); i++ {
		r := &out.Hits[i].Ranked
		r.ID, r.Mass = top[i].name(), s.table.Mass(top[i].number)
		r.Score = s.c.Score(r.Mass, s.r.Now)
		if err := f.result(r); err != nil {
			return out, err
		}
	}
	return out, nil
}

// sortedCandidates returns a function that makes the candidate for a match in a sorted list. Its score includes popularity only if
// that is a key.
func (s *search) sortedCandidates() func(number uint32) candidate {
	var most entity.Mass
	popularity := s.c.Searched().Popularity
	if s.r.Sort.HasScore() && popularity > 0 {
		most = s.mostPopular()
	}
	return func(number uint32) candidate {
		c := makeCandidate(number, s.sums.Get(number), len(s.words))
		if most == (entity.Mass{}) {
			return c
		}
		return c.raised(s.table.Rank(number), most, popularity)
	}
}

// sortMatches completes out with the first matches in the order of SearchRequest.Sort.
func (s *search) sortMatches(out SearchResult) (_ SearchResult, err error) {
	items := s.matches(len(s.words))
	if n := items.Len(); n > 0 {
		s.complete(&out, n)
	} else {
		items, err = s.relax(&out)
		if err != nil {
			return out, err
		}
	}
	if err := s.describe(&out, items); err != nil {
		return out, err
	}
	top, err := s.sorted(items)
	if err != nil {
		return out, err
	}

	candidates, scored := make([]candidate, len(top)), s.sortedCandidates()
	for i, x := range top {
		candidates[i] = scored(x.number)
	}
	err = s.hits(&out, candidates, s.sums.Len())
	for i := range out.Hits {
		out.Hits[i].Words = out.Relaxed.Selected
	}
	return out, err
}
