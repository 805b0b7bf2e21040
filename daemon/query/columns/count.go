package columns

import (
	"math/bits"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
)

const (
	// translatedItems is the minimum number of matches in a block for Count to translate the whole block to
	// ordinals. With fewer, the translation would take too long to pay off.
	translatedItems = 4
	// translatedBlocks is the maximum number of blocks that one Count translates. That takes a few
	// milliseconds, so no single read pays for a whole column.
	translatedBlocks = 64
)

// Counts holds the facet counts of an attribute over a set of items.
type Counts struct {
	Values []ValueCount // unordered
	// Long reports that items have values of more than entity.MaxValueBytes, which are not counted.
	Long bool
}

// ValueCount is a value as entity.Value returns it, and the number of items that have it.
type ValueCount struct {
	Value string
	Items uint32
}

// Count returns the facet counts for items, which must come from NewSet. It returns false if there are more
// than mostValues distinct values.
//
// Blocks that have ordinals cost one increment per item. The others are counted in a map keyed by value.
func (a *Attribute) Count(items text.Set, mostValues int) (_ Counts, ok bool) {
	c := a.c
	var shared *ordinals
	var translated []*ordinalBlock
	if c.Err() == nil && c.Converted() {
		shared, translated = c.cache.ordinalsOf(a.inputs(), c.Blocks(), c.view.Revision())
	}

	byOrdinal, byText := idleCounts.Get().(*ordinalCounts), newTextCounts(mostValues)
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
				byText.add(values, block, some)
				if len(byText.all) > mostValues {
					return Counts{}, false
				}
			}
		}
	}

	counts := byOrdinal.merge(shared, byText)
	return counts, len(counts.Values) <= mostValues
}

// isCheap reports whether block stores all its values inline, and has few enough for each to get an ordinal.
// Translating any other block would either read items that the count does not need, or fail.
func (a *Attribute) isCheap(block uint32) bool {
	b := a.stored(block)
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

// merge combines counts with byText.
func (counts *ordinalCounts) merge(shared *ordinals, byText *textCounts) Counts {
	all := Counts{Long: counts[longOrdinal] > 0 || byText.long}
	if shared == nil {
		shared = &ordinals{}
	}

	shared.mu.Lock()
	defer shared.mu.Unlock()
	all.Values = make([]ValueCount, 0, len(byText.all))
	for _, x := range byText.all {
		if ordinal, known := shared.byValue[x.Value]; known {
			counts[ordinal] += x.Items
		} else {
			all.Values = append(all.Values, x.ValueCount)
		}
	}
	for ordinal := firstOrdinal; ordinal < len(shared.values); ordinal++ {
		if counts[ordinal] > 0 {
			all.Values = append(all.Values, ValueCount{shared.values[ordinal], counts[ordinal]})
		}
	}
	return all
}

// textCounts counts values in a map keyed by their text.
type textCounts struct {
	all    []textCount
	places map[string]int // index into all, by value
	most   int            // new values are ignored once this limit is exceeded
	long   bool
	byCode []int32 // scratch: index into all plus 1 for each code in a block, or 0 if unknown
}

// idleTexts pools textCounts, because growing one to thousands of values leaves megabytes of garbage.
var idleTexts = sync.Pool{New: func() any { return &textCounts{places: map[string]int{}} }}

func newTextCounts(most int) *textCounts {
	t := idleTexts.Get().(*textCounts)
	t.most, t.long = most, false
	return t
}

func (t *textCounts) release() {
	// Maps never shrink, so every later count would pay for clearing an unusually large one.
	const maxPooledValues = 1 << 14
	if len(t.all) > maxPooledValues {
		return
	}

	clear(t.all)
	clear(t.places)
	t.all = t.all[:0]
	idleTexts.Put(t)
}

type textCount struct {
	ValueCount
	last uint32 // the item that was counted last
}

// add counts the values in b of the items at offsets.
func (t *textCounts) add(b *column.Block, block uint32, offsets *column.Bits) {
	t.byCode = append(t.byCode[:0], make([]int32, b.Len())...)
	for offset := range offsets.All {
		n := block*column.BlockItems + offset
		for _, code := range b.Codes(offset) {
			if t.byCode[code] == 0 {
				t.byCode[code] = int32(t.place(b.Value(code)) + 1)
			}
			if t.byCode[code] == 0 {
				continue
			}
			if x := &t.all[t.byCode[code]-1]; x.last != n { // An item may have several spellings of one value.
				x.Items++
				x.last = n
			}
		}
	}
}

// place returns the index in t.all for the scalar raw, or -1 if it is too long or there are too many values.
func (t *textCounts) place(raw []byte) int {
	value, _, _ := entity.Value(raw)
	if len(value) > entity.MaxValueBytes {
		t.long = true
		return -1
	}

	place, known := t.places[string(value)]
	if !known && len(t.all) > t.most {
		return -1
	}
	if !known {
		place = len(t.all)
		if place == cap(t.all) {
			t.all = slices.Grow(t.all, place) // append grows a large slice by only a quarter.
		}
		t.all = append(t.all, textCount{ValueCount: ValueCount{Value: string(value)}})
		t.places[t.all[place].Value] = place
	}
	return place
}
