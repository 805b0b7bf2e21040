package entity

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// The record has the last items, each once, whatever the order.
func TestInteract_MatchesAList(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var record []byte
		var want []uint32
		before := rapid.SampledFrom([]int{0, FormerInteractions - 2}).Draw(t, "items before")
		for n := uint32(1000); len(want) < before; n++ {
			want = append([]uint32{n}, want...)
			record, _ = Interact(record, n, FormerInteractions)
		}
		for _, n := range rapid.SliceOfN(rapid.Uint32Range(990, 1010), 0, 20).Draw(t, "items") {
			before := slices.Clone(record)
			next, changed := Interact(record, n, FormerInteractions)
			if changed != (len(want) == 0 || want[0] != n) || !slices.Equal(record, before) {
				t.Fatalf("item %d after %v: changed %t, record %x", n, want, changed, record)
			}
			want = append([]uint32{n}, slices.DeleteFunc(want, func(x uint32) bool { return x == n })...)
			want = want[:min(len(want), FormerInteractions)]
			record = next
			if got, err := newestItems(record, MaxInteractions); err != nil || !slices.Equal(got, want) {
				t.Fatalf("items %v, %v, want %v", got, err, want)
			}
			if got, err := newestItems(record, 3); err != nil || !slices.Equal(got, want[:min(len(want), 3)]) {
				t.Fatalf("the newest items %v, %v, of %v", got, err, want)
			}
		}
	})
}

// newestItems returns the numbers of the newest items in a record of interactions, at most most.
func newestItems(record []byte, most int) (items []uint32, err error) {
	r, err := ReadInteractions(record)
	for ; len(items) < most && !r.Empty(); r = r.Rest() {
		items = append(items, r.First().Item)
	}
	return items, err
}
