package rank

import (
	"cmp"
	"iter"
	"math"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/corpus"
)

// sorter finds the top items in the order of a Sort.
//
// It collects twice the limit and then keeps the better half, whose last item becomes the bar that later
// items must beat. It visits blocks in order of their bounds for the first key, so most blocks are never
// read.
type sorter struct {
	keys       Sort
	order      value.Order // for the first key
	limit      int
	corpus     *corpus.Corpus
	table      *columns.Columns
	attributes []*columns.Attribute // one per key; nil for the id and the score
	score      func(*sortable)      // sets the score of an item
	texts      cutTexts

	inMemory    []*column.Block // the first key's cached blocks, while computing promises
	top, unused []*sortable
	bar         *sortable // nil until there are limit items
	hopeful     []promise // scratch
}

// newSorter returns a sorter for at most limit items, which is at least 1.
func newSorter(c *corpus.Corpus, keys Sort, limit int, score func(*sortable)) *sorter {
	x := &sorter{keys: keys, order: keys[0].order(), limit: limit, corpus: c, table: c.Columns, attributes: make([]*columns.Attribute, len(keys)), score: score}
	for i, k := range keys {
		if k.Attribute == "" {
			x.attributes[i] = c.Columns.Created()
		} else if k.IsAttribute() {
			x.attributes[i] = c.Columns.Attribute(k.Attribute)
		}
	}
	x.texts.columns = x.attributes
	return x
}

// first returns the top of items, sorted.
func (x *sorter) first(items text.Set) ([]*sortable, error) {
	promises := make([]promise, 0, x.table.Blocks())
	if x.attributes[0] != nil {
		x.inMemory = x.attributes[0].InMemory()
	}
	for block, offsets := range x.corpus.Blocks(items) {
		promises = append(promises, x.promise(block, offsets))
	}
	x.inMemory = nil // The cache may evict them from now on.

	for block := range x.inOrder(promises) {
		if err := x.table.Err(); err != nil {
			return nil, err
		}
		x.visit(block, columns.BitsOf(items, block))
	}
	sortInTurn(x.table, x.top, x.keys.compare)
	return x.top[:min(len(x.top), x.limit)], x.table.Err()
}

// sortablesAtOnce is a sorter's allocation batch size.
const sortablesAtOnce = 64

// promise is a block or item with an upper bound on its first sort key.
type promise struct {
	number uint32
	best   value.Rank
}

// inOrder iterates over the numbers in promises, best first, until the rest cannot beat the bar.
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

// promise returns an upper bound for the given items of block.
func (x *sorter) promise(block uint32, items *column.Bits) promise {
	if x.attributes[0] == nil {
		return promise{block, math.MaxUint64}
	}
	bounds := x.attributes[0].Bounds(block)
	if bounds.Empty() {
		return promise{number: block}
	}
	best := x.order.Best(bounds.Low, bounds.High)

	b := x.inMemory[block]
	if hasAllValues := b != nil && bounds != column.Unbounded && *b.Referring() == (column.Bits{}); hasAllValues {
		tail := b.Tail(x.order)
		best = min(best, tail.Best)
		if items.And(&tail.Items) == (column.Bits{}) {
			best = min(best, tail.Others)
		}
	}
	return promise{block, best}
}

// dismisses reports whether an item whose first key ranks no higher than best sorts after the bar.
func (x *sorter) dismisses(best value.Rank) bool {
	return x.bar != nil && x.bar.lead != 0 && best < x.order.Rank(x.bar.lead)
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
	// Once the bar is high, only the block's most extreme items can beat it, so the others' values need not
	// be loaded.
	if x.bar != nil {
		if tail := first.Tail(x.order); x.dismisses(tail.Others) {
			items = new(items.And(&tail.Items))
		}
	}

	x.hopeful = x.hopeful[:0]
	tied := true
	for offset := range items.All {
		item := promise{number: block*column.BlockItems + offset}
		for _, code := range first.Codes(offset) {
			item.best = max(item.best, x.order.Rank(first.SortAbbreviation(code)))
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

// trim keeps the top limit items, if there are that many, and makes the last one the bar.
func (x *sorter) trim() {
	if len(x.top) >= x.limit {
		sortInTurn(x.table, x.top, x.keys.compare)
		x.unused = append(x.unused, x.top[x.limit:]...)
		x.top = x.top[:x.limit]
		x.bar = x.top[x.limit-1]
	}
}

// read loads item n's sort keys into item. first holds its values for the first key.
func (x *sorter) read(item *sortable, first *column.Block, n uint32) {
	*item = sortable{table: x.table, texts: &x.texts, number: n, values: item.values, wholes: item.wholes}
	for i := range item.wholes {
		item.wholes[i] = item.wholes[i][:0]
	}

	for i, k := range x.keys {
		if k.isScore() {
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
		raw, short := k.firstIn(b, n%column.BlockItems)
		if i == 0 {
			item.lead = short
		}

		// The value is copied, or the best items would keep all their blocks in memory.
		room := cap(item.values[i])
		item.values[i] = append(item.values[i][:0], raw...)
		x.table.Hold(cap(item.values[i]) - room)
	}
}

// firstIn returns the sort value and abbreviation for the item at offset in b, or nil and 0 if it has no
// value.
func (k SortKey) firstIn(b *column.Block, offset uint32) (first []byte, short value.Abbreviation) {
	for _, code := range b.Codes(offset) {
		// Abbreviations decide most comparisons within a long list.
		order := k.compareShort(b.SortAbbreviation(code), short)
		if first == nil || order < 0 || order == 0 && k.compare(b.Value(code), first) < 0 {
			first = b.Value(code)
			short = b.SortAbbreviation(code)
		}
	}
	return first, short
}
