package text

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// Sums equal a map, whether postings are dense or sparse, cross pages, or begin again at a lower number.
func TestSums_EqualAMap(t *testing.T) {
	const next, words = 5 * pageItems, 3
	rapid.Check(t, func(t *rapid.T) {
		sums, want := NewSums(next), map[uint32]uint32{}
		defer sums.Release()
		adds := Stats{Items: next, Length: 640 * next}.Adds(10, Full, OneWord)
		for range words {
			var postings []Posting
			best, number := map[uint32]uint32{}, uint32(0)
			for _, step := range rapid.SliceOfN(rapid.SampledFrom([]uint32{1, 1, 2, 127, 128, pageItems - 1}), 0, 60).Draw(t, "steps") {
				number = max((number+step)%next, 1)
				w := Weight(rapid.Byte().Draw(t, "weight"))
				postings, best[number] = append(postings, Posting{number, w}), max(best[number], adds[w])
			}
			word := NewSums(next)
			add := word.Raise
			if len(best) == len(postings) && rapid.Bool().Draw(t, "one term") {
				add = sums.Add
			}
			if err := add(AppendPostings(nil, postings), adds); err != nil {
				t.Fatal(err)
			}
			sums.AddSums(word)
			word.Release()
			for number, sum := range best {
				want[number] += sum
			}
		}
		sums.Keep(func(number uint32) bool { return number%7 > 0 })
		maps.DeleteFunc(want, func(number, _ uint32) bool { return number%7 == 0 })
		if got := maps.Collect(sums.All()); !maps.Equal(got, want) || sums.Len() != len(want) {
			t.Fatalf("%d sums %v, want %v", sums.Len(), got, want)
		}
		full := func(number uint32) int { return int(want[number] / OneWord / words) }
		order := slices.SortedFunc(maps.Keys(want), func(a, b uint32) int {
			return cmp.Or(full(b)-full(a), cmp.Compare(want[b]%OneWord, want[a]%OneWord), cmp.Compare(a, b))
		})
		wantAll := 0
		for _, number := range order {
			wantAll += full(number)
		}
		limit := rapid.IntRange(1, 30).Draw(t, "limit")
		if got, all := sums.Best(words, limit); all != wantAll || !slices.Equal(got, order[:min(limit, len(order))]) {
			t.Fatalf("best %v, %d with all words; want the first of %v, %d", got, all, order, wantAll)
		}
	})
}

// Long lists fill several blocks, and the best items are selected several times.
func TestSums_BestOfManyIsTheFrontOfASort(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	adds := Stats{Items: 1 << 20, Length: 640 << 20}.Adds(10, Full, OneWord)
	for _, longest := range []uint32{1, 3, 200, 20_000} {
		var postings []Posting
		for number := uint32(1); len(postings) < 3000 && number < 1<<22; number += 1 + r.Uint32N(longest) {
			postings = append(postings, Posting{number, Weight(r.IntN(256))})
		}
		sums := NewSums(1 << 22)
		if err := sums.Add(AppendPostings(nil, postings), adds); err != nil {
			t.Fatal(err)
		}
		slices.SortStableFunc(postings, func(a, b Posting) int { return cmp.Compare(adds[b.Weight], adds[a.Weight]) })
		for _, limit := range []int{1, 7, 200, len(postings) / 2, len(postings), 5000} {
			got, all := sums.Best(1, limit)
			same := func(number uint32, p Posting) bool { return number == p.Number }
			if all != len(postings) || !slices.EqualFunc(got, postings[:min(limit, len(postings))], same) {
				t.Errorf("steps up to %d: the best %d of %d are %v", longest, limit, all, got)
			}
		}
		sums.Release()
	}
}

func FuzzSums_Add(f *testing.F) {
	for _, b := range []string{"\x01", "\x01\x01\x01", "\x00\x00", "\x01\x01\x00\x00\x01\x01", "\xff\xff\x01\x01"} {
		f.Add([]byte(b))
	}
	adds := Stats{}.Adds(1, Full, 0)
	f.Fuzz(func(t *testing.T, b []byte) {
		sums := NewSums(2 * pageItems)
		defer sums.Release()
		if _, malformed := DecodePostings(nil, b); sums.Add(b, adds) == nil && malformed != nil {
			t.Fatalf("%x is added, although: %v", b, malformed)
		}
	})
}
