package postings

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/testenv"
)

// A scoped search lists thousands of terms for its last word. To look each of them up again takes a search in every run, which made
// such searches twenty times as expensive while items were written in small requests.
func TestConfined_ListsTheTermsOfItsItemsWithoutLookingThemUp(t *testing.T) {
	testenv.Slow(t)
	const items, terms, commits, frequentTerms = 3000, 400, 30, 3
	for seed, inScope := range []int{100, 100, 100, 100, 100, 2, 2, 2} {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		s := newShelf(t, 8<<20)

		// The frequent terms have blocks. The last commits stay in runs, and all of them remove some postings.
		type posting struct {
			term   string
			number uint32
		}
		stored := map[posting]bool{}
		for commit := range commits {
			var d text.Deltas
			for range items / 4 {
				among := []int{frequentTerms, frequentTerms, terms}[random.IntN(3)]
				p := posting{fmt.Sprint("t", random.IntN(among)), 1 + random.Uint32N(items)}
				change := d.Add
				if stored[p] {
					change = d.Remove
				}
				change([]byte(p.term), text.Posting{Number: p.number, Weight: 1})
				stored[p] = !stored[p]
			}
			s.commit(&d, commit < commits-5)
		}

		// Only old items are visible. If they are few, a frequent term has them only in its blocks.
		visible := make(text.Set, items/64+1)
		for range inScope {
			visible.Add(1 + random.Uint32N(items/3))
		}
		want := map[string]uint32{}
		for p, exists := range stored {
			if exists && visible.Has(p.number) {
				want[p.term]++
			}
		}

		_, whole := s.open()
		got := map[string]uint32{}
		must(t, whole.Confined(visible).Terms([]byte("t"), func(term []byte, head func() (text.Head, error)) (bool, error) {
			h, err := head()
			got[string(term)] = h.Items
			return true, err
		}))
		if !maps.Equal(got, want) {
			t.Errorf("seed %d: the terms have %v items, want %v", seed, got, want)
		}
		if whole.Recall(kindHead, []byte("t0")) != nil {
			t.Errorf("seed %d: the head of a term was looked up", seed)
		}
	}
}
