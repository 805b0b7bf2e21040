package column

import (
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/filter"
)

const (
	// tailShare is the part of the values of a block that is in each of its tails: one of so many.
	tailShare = 32
	// tailSample is how many items decide where the tails end. Any end is correct, and a sort of all values would cost more than it saves.
	tailSample = 128
	// tailsBytes is the memory of tails.
	tailsBytes = 2 * (BlockItems/8 + 8)
)

// Tail has the items of a block that come first in a sort. The bounds of a block say little if its values are in no order, because nearly
// every block then has a value that is low enough. But few of the items that a search has found are in a tail.
type Tail struct {
	Items Bits
	// Others is the abbreviation before which no value of the other items comes.
	Others filter.Abbreviation
}

type tails struct{ low, high Tail }

// Tail returns the tail of the lowest values or, with high, of the highest ones. It is safe for concurrent use once b no longer changes.
func (b *Block) Tail(high bool) *Tail {
	t := b.tails.Load()
	if t == nil {
		t = b.findTails()
		b.tails.Store(t)
	}
	if high {
		return &t.high
	}
	return &t.low
}

func (b *Block) findTails() *tails {
	sample := make([]filter.Abbreviation, 0, tailSample)
	for offset := uint32(0); offset < BlockItems; offset += BlockItems / tailSample {
		if codes := b.Codes(offset); len(codes) > 0 {
			sample = append(sample, b.short[codes[0]])
		}
	}
	t := &tails{low: Tail{Others: math.MaxUint64}}
	slices.Sort(sample)
	if len(sample) > 0 {
		t.low.Others, t.high.Others = sample[len(sample)/tailShare], sample[len(sample)-1-len(sample)/tailShare]
	}

	for offset := range uint32(len(b.cells)) {
		for _, code := range b.Codes(offset) {
			if b.short[code] < t.low.Others {
				t.low.Items.Add(offset)
			}
			if b.short[code] > t.high.Others {
				t.high.Items.Add(offset)
			}
		}
	}
	return t
}
