package column

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// A sort passes over the items outside of a tail, so none of them may have a value beyond its end.
func TestTail_HasAllItemsWithAValueBeyondItsEnd(t *testing.T) {
	t.Parallel()
	for seed := range uint64(90) {
		rng := rand.New(rand.NewPCG(seed, 0))
		b := anyBlock(t, rng, 1+rng.IntN(BlockItems), []int{1, 3, 1_000_000}[rng.IntN(3)])

		order := value.Order(seed % value.Orders)
		tail := b.Tail(order)
		for offset := range uint32(BlockItems) {
			for _, code := range b.Codes(offset) {
				if order.Rank(b.Abbreviation(code)) > tail.Others && !tail.Items.Has(offset) {
					t.Fatalf("seed %d: item %d has %s, and is not in the tail", seed, offset, b.Value(code))
				}
			}
		}
	}
}

func TestTail_IsASmallPartOfABlock(t *testing.T) {
	t.Parallel()
	b := anyBlock(t, rand.New(rand.NewPCG(1, 0)), BlockItems, 1_000_000)
	for order := range value.Order(value.Orders) {
		if n := b.Tail(order).Items.Len(); n == 0 || n > BlockItems/8 {
			t.Errorf("order %d: the tail has %d of %d items", order, n, BlockItems)
		}
	}
}

// anyBlock returns a block whose first items have up to two of so many numbers each.
func anyBlock(t *testing.T, rng *rand.Rand, items, numbers int) *Block {
	var e encoder
	for offset := range uint32(items) {
		var cell [][]byte
		for range rng.IntN(3) {
			cell = append(cell, fmt.Append(nil, rng.IntN(numbers)))
		}
		e.add(Of("price"), offset, cell)
	}

	segment, _ := e.finish(nil)
	b := &Block{}
	if err := b.extend(segment); err != nil {
		t.Fatal(err)
	}
	return b
}
