package list

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/testenv"
)

const items = 20_000

// model is what a List must equal.
type model map[uint32]text.Weight

// shares are the densities that are drawn, as one of so many items: both forms of a segment, and both ways of adding it to sums.
var shares = []int{1, 3, denseShare, 100, 3000}

// drawList returns a list of one or two segments. The length of an item follows from its number, as it is the same for all its words.
func drawList(t *testing.T, r *rand.Rand) (List, model) {
	var joined List
	want := model{}
	frequencies := 1 + r.IntN(8) // With few of them, most scores are tied.
	for range 1 + r.IntN(2) {
		l, err := Build(func(d *text.Decoded) error {
			bound := 1 + r.Uint32N(items-1)
			for range int(bound) / shares[r.IntN(len(shares))] {
				number := 1 + r.Uint32N(bound)
				if _, taken := want[number]; !taken {
					want[number] = text.Weight(r.IntN(frequencies))<<5 | text.Weight(number%7*4)
					d.Add(number, want[number])
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		joined = joined.Join(l)
	}
	return joined, want
}

func drawSet(r *rand.Rand) text.Set {
	set := text.NewSet(items)
	for range 2 * items / shares[r.IntN(len(shares))] {
		set.Add(1 + r.Uint32N(items-1))
	}
	return set
}

func checkList(t *testing.T, l List, want model) {
	t.Helper()
	got, set := model{}, text.NewSet(items)
	l.Each(nil, func(number uint32, w text.Weight) { got[number] = w })
	l.AddTo(set)
	numbers := slices.Sorted(maps.Keys(want))
	if !maps.Equal(got, want) || l.Len() != len(want) || !slices.Equal(slices.Collect(set.All()), numbers) {
		t.Fatalf("the list has %d items, iterates over %d and adds %d to a set, want %d with their weights", l.Len(), len(got), set.Len(), len(want))
	}
	if first := append(numbers, 0)[0]; l.First() != first {
		t.Fatalf("the first item is %d, want %d", l.First(), first)
	}

	for number := range uint32(items) {
		wantWeight, wanted := want[number]
		if w, found := l.Find(number); found != wanted || w != wantWeight {
			t.Fatalf("item %d has the weight %d, %t, want %d, %t", number, w, found, wantWeight, wanted)
		}
	}
}

func TestList_EqualsAMap(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		l, want := drawList(t, r)
		checkList(t, l, want)

		among, got := drawSet(r), model{}
		l.Each(among, func(number uint32, w text.Weight) { got[number] = w })
		within := maps.Clone(want)
		maps.DeleteFunc(within, func(number uint32, _ text.Weight) bool { return !among.Has(number) })
		if !maps.Equal(got, within) {
			t.Fatalf("%d items are in a set, want %d", len(got), len(within))
		}

		// A posting with another weight is a later one of the same item, and removes nothing.
		var removed []text.Posting
		for number := range among.All() {
			p := text.Posting{Number: number, Weight: want[number] + text.Weight(r.IntN(2))}
			removed = append(removed, p)
			if p.Weight == want[number] {
				delete(want, number)
			}
		}
		checkList(t, l.Without(removed), want)
	}
}

// A term of the title has a shorter length than one of the description, which may have the higher frequency.
func TestUnion_GivesEachItemItsHighestScore(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(3, 4))
	for range 10 {
		stats := text.Stats{Items: items, Length: items * 64 * (1 + r.Uint64N(500))}
		scores := stats.MatchScores(100, text.Full)
		var lists []List
		want := map[uint32]uint32{}
		for range r.IntN(6) {
			_, drawn := drawList(t, r)
			l, _ := Build(func(d *text.Decoded) error {
				for _, number := range slices.Sorted(maps.Keys(drawn)) {
					lengths := [2]uint64{1 + uint64(number%7), 10 + uint64(number%500)}
					w := text.MakeWeight(1+r.Uint64N(16), lengths[r.IntN(2)])
					d.Add(number, w)
					want[number] = max(want[number], scores[w])
				}
				return nil
			})
			lists = append(lists, l)
		}

		word, got := Union(lists).Clauses(scores), map[uint32]uint32{}
		all := text.NewSet(items + 1)
		word.AddTo(all)
		for number := range all.All() {
			got[number] = word.Score(number)
		}
		if !maps.Equal(got, want) {
			t.Fatalf("the union of %d lists scores %d items, not all as the best list does; want %d", len(lists), len(got), len(want))
		}
	}
}

// drawWord returns a word, and its score in each item that has it.
func drawWord(t *testing.T, r *rand.Rand) (word Word, want map[uint32]uint32) {
	want = map[uint32]uint32{}
	stats := text.Stats{Items: items, Length: items * 64 * (1 + r.Uint64N(500))}
	for range 1 + r.IntN(3) {
		l, weights := drawList(t, r)
		c := Clause{List: l, Scores: stats.MatchScores(100, []uint64{text.Full, 800}[r.IntN(2)])}
		word = append(word, c)
		for number, w := range weights {
			want[number] = max(want[number], c.Scores[w])
		}
	}
	return word, want
}

func frontOfSort(scores map[uint32]uint32, among text.Set, limit int) (all []Scored) {
	for number, score := range scores {
		if among.Has(number) {
			all = append(all, Scored{number, score})
		}
	}
	slices.SortFunc(all, func(a, b Scored) int { return cmp.Or(cmp.Compare(b.Score, a.Score), cmp.Compare(a.Number, b.Number)) })
	return all[:min(len(all), limit)]
}

func TestTop_IsTheFrontOfASort(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := rand.New(rand.NewPCG(5, 6))
	for range 40 {
		among, limit := drawSet(r), []int{1, 7, 200, items}[r.IntN(4)]
		var words []Word
		sums, having := map[uint32]uint32{}, text.NewSet(items)
		for range 1 + r.IntN(3) {
			word, scores := drawWord(t, r)
			top := NewTop(limit)
			top.OfferWord(word, among)
			if got, want := top.Best(), frontOfSort(scores, among, limit); !slices.Equal(got, want) {
				t.Fatalf("the best %d for one word are %v, want %v", limit, got, want)
			}

			words = append(words, word)
			word.AddTo(having)
			for number, score := range scores {
				sums[number] += score
				if got := word.Score(number); got != score {
					t.Fatalf("item %d has the score %d, want %d", number, got, score)
				}
			}
		}

		among.Keep(having)
		top := NewTop(limit)
		top.OfferSums(words, among)
		if got, want := top.Best(), frontOfSort(sums, among, limit); !slices.Equal(got, want) {
			t.Fatalf("the best %d for %d words are %v, want %v", limit, len(words), got, want)
		}
	}
}
