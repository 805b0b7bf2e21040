package columns

import (
	"math/bits"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/text"
)

const (
	// translatedItems is the minimum number of matches in a block for Count to translate the whole block to
	// ordinals. With fewer, the translation would take too long to pay off.
	translatedItems = 4
	// translatedBlocks is the maximum number of blocks that one Count translates. That takes a few
	// milliseconds, so no single read pays for a whole column.
	translatedBlocks = 64

	// MaxCountedBytes limits the total size of the values that one Count holds without ordinals.
	MaxCountedBytes = 8 << 20
)

// Counts holds the facet counts of an attribute over a set of items.
type Counts struct {
	Values []ValueCount // unordered
	// Long reports that items have values of more than api.MaxFacetValueBytes, which are not counted.
	Long bool
	// TooMany reports that the items have more values than could be counted.
	TooMany bool
}

// ValueCount is a value as entity.Value returns it, and the number of items that have it.
type ValueCount struct {
	Value string
	Items uint32
	// Groups holds the group of each of these items, if they were counted with a Grouping.
	Groups []uint32
}

// CountOptions refines a facet count.
type CountOptions struct {
	// MostValues is the number of distinct values beyond which the count gives up.
	MostValues int
	// Keeps, if set, selects the values to count, which it gets as entity.Value returns them. If there are too many of those,
	// the count still returns the ones that it has met first.
	Keeps func(value string) bool
	// Grouping, if set, must cover the counted items. It fills ValueCount.Groups.
	Grouping *Grouping
}

// Count returns the facet counts for items, which must come from NewSet.
//
// Blocks that have ordinals cost one increment per item. The others are counted in a map keyed by value.
func (a *Attribute) Count(items text.Set, o CountOptions) Counts {
	c := a.c
	if keeps := o.Keeps; keeps != nil {
		o.Keeps = func(value string) bool { return c.Err() == nil && keeps(value) }
	}

	var shared *ordinals
	var translated []*ordinalBlock
	if c.Err() == nil && c.Converted() && o.Grouping == nil {
		shared, translated = c.cache.ordinalsOf(a.inputs(), c.Blocks(), c.view.Revision())
	}

	byOrdinal, byText := idleCounts.Get().(*ordinalCounts), newTextCounts(o)
	defer byOrdinal.release(shared)
	defer byText.release()
	mayTranslate, made := shared != nil, 0
	for block := range c.Blocks() {
		offsets := BitsOf(items, block)
		var b *ordinalBlock
		if shared != nil {
			b = translated[block]
		}
		if b == nil && mayTranslate && offsets.Len() >= translatedItems && a.isCheap(block) {
			b = shared.translate(a, block)
			made++
			hasRoom := b != nil && c.err == nil && c.cache.keepOrdinals(a.inputs(), shared, block, b)
			mayTranslate = hasRoom && made < translatedBlocks
		}

		if b != nil {
			byOrdinal.add(b, offsets)
		} else if *offsets != (column.Bits{}) {
			for values, some := range a.Blocks(block, offsets) {
				if c.err != nil { // o.Grouping may be incomplete.
					return Counts{}
				}
				byText.add(a, values, block, some)
				if byText.isFull && o.Keeps == nil {
					return Counts{TooMany: true}
				}
			}
		}
	}

	counts := byOrdinal.merge(shared, byText)
	counts.TooMany = byText.isFull || len(counts.Values) > o.MostValues
	return counts
}

// isCheap reports whether block stores all its values inline and in full, and has few enough for each to get an ordinal.
// Translating any other block would either read items that the count does not need, or fail.
func (a *Attribute) isCheap(block uint32) bool {
	b := a.stored(block)
	for code := range uint32(b.Len()) {
		if a.MayBeCut(b.Value(code)) {
			return false
		}
	}
	return b.Len() <= maxOrdinals && a.derivedIn(block, b) == column.Bits{}
}

// ordinalCounts holds the item count for each ordinal.
type ordinalCounts [maxOrdinals]uint32

var idleCounts = sync.Pool{New: func() any { return new(ordinalCounts) }}

// release returns counts to the pool. Only the ordinals of shared, which may be nil, need clearing.
func (counts *ordinalCounts) release(shared *ordinals) {
	if shared != nil {
		shared.mu.Lock()
		clear(counts[:len(shared.values)])
		shared.mu.Unlock()
	}
	idleCounts.Put(counts)
}

func (counts *ordinalCounts) add(b *ordinalBlock, offsets *column.Bits) {
	for i, word := range offsets {
		for ; word != 0; word &= word - 1 {
			counts[b.first[uint(i*64+bits.TrailingZeros64(word))%column.BlockItems]%maxOrdinals]++
		}
	}
	if b.ends == nil {
		return
	}

	for offset := range offsets.All {
		for _, ordinal := range b.rest[b.ends[offset]:b.ends[offset+1]] {
			counts[ordinal%maxOrdinals]++
		}
	}
}

// used returns how many of the ordinals below end have items.
func (counts *ordinalCounts) used(end int) int {
	used := 0
	for ordinal := firstOrdinal; ordinal < end; ordinal++ {
		if counts[ordinal] > 0 {
			used++
		}
	}
	return used
}

// merge combines counts with byText.
func (counts *ordinalCounts) merge(shared *ordinals, byText *textCounts) Counts {
	all := Counts{Long: byText.long}
	if shared == nil {
		shared = &ordinals{}
	}

	shared.mu.Lock()
	all.Values = make([]ValueCount, 0, len(byText.all))
	for _, x := range byText.all {
		if ordinal, known := shared.byValue[x.Value]; known {
			counts[ordinal] += x.Items
		} else {
			all.Values = append(all.Values, x.ValueCount)
		}
	}
	values := shared.values
	shared.mu.Unlock() // byText.Keeps may yield to other requests.

	// Growing the slice by appending would produce most of a request's garbage.
	if byText.Keeps == nil {
		all.Values = slices.Grow(all.Values, counts.used(len(values)))
	}
	for ordinal := firstOrdinal; ordinal < len(values); ordinal++ {
		if counts[ordinal] > 0 && (byText.Keeps == nil || byText.Keeps(values[ordinal])) {
			all.Values = append(all.Values, ValueCount{Value: values[ordinal], Items: counts[ordinal]})
		}
	}
	return all
}
