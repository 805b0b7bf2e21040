package column

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

const (
	// Each tail holds roughly 1/tailShare of a block's items.
	tailShare = 32
	// tailSample is the number of items sampled to choose a tail's threshold. Any threshold is correct, and
	// sorting all values would cost more than it saves.
	tailSample = 128
	// tailsBytes is the memory used by a block's tails.
	tailsBytes = value.Orders * (BlockItems/8 + 16)
)

// Tail holds the items in a block that sort first. Bounds prune little when values are unordered, because
// nearly every block then contains an extreme value, but few of a search's matches fall in a tail.
type Tail struct {
	Items Bits
	// Best is the highest rank in the block, and Others is an upper bound on the ranks outside the tail.
	Best, Others value.Rank
}

// Tail returns the tail for an order. It is safe for concurrent use once b no longer changes.
func (b *Block) Tail(order value.Order) *Tail {
	t := b.tails[order].Load()
	if t == nil {
		t = b.findTail(order)
		b.tails[order].Store(t)
	}
	return t
}

func (b *Block) findTail(order value.Order) *Tail {
	sample := make([]value.Rank, 0, tailSample)
	for offset := uint32(0); offset < BlockItems; offset += BlockItems / tailSample {
		if codes := b.Codes(offset); len(codes) > 0 {
			sample = append(sample, order.Rank(b.SortAbbreviation(codes[0])))
		}
	}
	t := &Tail{}
	slices.Sort(sample)
	if len(sample) > 0 {
		t.Others = sample[len(sample)-1-len(sample)/tailShare]
	}

	for offset := range uint32(len(b.cells)) {
		for _, code := range b.Codes(offset) {
			rank := order.Rank(b.SortAbbreviation(code))
			t.Best = max(t.Best, rank)
			if rank > t.Others {
				t.Items.Add(offset)
			}
		}
	}
	return t
}
