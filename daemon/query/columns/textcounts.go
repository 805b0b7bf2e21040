package columns

import (
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// textCounts counts values in a map keyed by their text.
type textCounts struct {
	CountOptions

	all    []textCount
	places map[string]int // index into all, by value
	byCode []int32        // scratch: for each code in a block, its index into all plus 1, or one of the codes below

	pairs  int  // the total length of all ValueCount.Groups
	bytes  int  // of all values
	isFull bool // a value was left out for lack of room
	long   bool // a value was left out for its length
}

// Special values in textCounts.byCode.
const (
	unknownCode = 0
	ignoredCode = -1
)

// pairBytes is the memory of an element of ValueCount.Groups, including the slice's spare capacity.
const pairBytes = 6

type textCount struct {
	ValueCount
	last uint32 // the item that was counted last
}

// idleTexts pools textCounts, because growing one to thousands of values leaves megabytes of garbage.
var idleTexts = sync.Pool{New: func() any { return &textCounts{places: map[string]int{}} }}

func newTextCounts(o CountOptions) *textCounts {
	t := idleTexts.Get().(*textCounts)
	t.CountOptions = o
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
	*t = textCounts{all: t.all[:0], places: t.places, byCode: t.byCode}
	idleTexts.Put(t)
}

// add counts the values in b, a block of a, of the items at offsets.
func (t *textCounts) add(a *Attribute, b *column.Block, block uint32, offsets *column.Bits) {
	pairs := t.pairs
	t.byCode = append(t.byCode[:0], make([]int32, b.Len())...)
	for offset := range offsets.All {
		n := block*column.BlockItems + offset
		hasCutValue := false
		for _, code := range b.Codes(offset) {
			if t.byCode[code] == unknownCode && a.MayBeCut(b.Value(code)) {
				hasCutValue = true
				continue
			}
			if t.byCode[code] == unknownCode {
				t.byCode[code] = t.place(b.Value(code))
			}
			t.count(t.byCode[code], n)
		}

		if hasCutValue {
			t.addWhole(a, n)
		}
	}
	a.c.Hold(pairBytes * (t.pairs - pairs))
}

// addWhole counts those values of item n that its column has only the beginning of.
func (t *textCounts) addWhole(a *Attribute, n uint32) {
	for raw := range a.Whole(n) {
		t.count(t.place(raw), n)
	}
}

// count adds item n to the value at a result of place.
func (t *textCounts) count(place int32, n uint32) {
	if place == ignoredCode {
		return
	}
	x := &t.all[place-1]
	if x.last == n { // An item may have several spellings of one value.
		return
	}

	x.Items++
	x.last = n
	if t.Grouping != nil {
		x.Groups = append(x.Groups, t.Grouping.of(n))
		t.pairs++
	}
}

// place returns the index in t.all for the scalar raw plus 1, or ignoredCode if it is not counted.
func (t *textCounts) place(raw []byte) int32 {
	value, _, _ := entity.Value(raw)
	if len(value) > api.MaxFacetValueBytes {
		t.long = t.long || t.Keeps == nil || t.Keeps(string(value))
		return ignoredCode
	}
	if place, isKnown := t.places[string(value)]; isKnown {
		return int32(place + 1)
	}

	text := string(value)
	if t.isFull || t.Keeps != nil && !t.Keeps(text) {
		return ignoredCode
	}
	t.bytes += len(text)
	t.isFull = len(t.all) >= t.MostValues || t.bytes > MaxCountedBytes
	if t.isFull {
		return ignoredCode
	}

	if len(t.all) == cap(t.all) {
		t.all = slices.Grow(t.all, len(t.all)) // append grows a large slice by only a quarter.
	}
	t.places[text] = len(t.all)
	t.all = append(t.all, textCount{ValueCount: ValueCount{Value: text}})
	return int32(len(t.all))
}
