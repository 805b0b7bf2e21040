package text

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/testenv"
)

func TestSorter_EqualsAStableSort(t *testing.T) {
	t.Parallel()
	var s sorter
	rapid.Check(t, func(t *rapid.T) {
		some := rapid.SliceOfN(rapid.SliceOfN(rapid.SampledFrom([]byte{0, 0, 0, 1, 0xff}), 12, 12), 1, 8).Draw(t, "texts")
		var all [][]byte
		var want []uint64
		for i := range uint64(rapid.SampledFrom([]int{0, 1, 2, 30, radixTerms - 1, radixTerms, 300}).Draw(t, "terms")) {
			term := rapid.SampledFrom(some).Draw(t, "text")[:rapid.IntRange(0, 12).Draw(t, "length")]
			if i%2 == 0 {
				term = slices.Clip(term)
			}
			all, want = append(all, term), append(want, i)
		}
		slices.SortStableFunc(want, func(x, y uint64) int { return bytes.Compare(all[x], all[y]) })
		if got := s.sort(len(all), func(i uint64) []byte { return all[i] }); !slices.Equal(got, want) {
			t.Fatalf("order %v, want %v", got, want)
		}
	})
}

// Members have analysed different words before, so the cache of an Analyzer must never change a term.
func TestAnalyzer_DoesNotDependOnEarlierWords(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	used := NewAnalyzer(DefaultLanguage)
	for i := range 20_000 {
		n := i * i % 3001
		word := fmt.Sprintf("%s%d%s", strings.Repeat([]string{"a", "É", "ß"}[n%3], n%16), n/48, []string{"runs", "running"}[i%2])
		if got, want := terms(used, word), terms(NewAnalyzer(DefaultLanguage), word); got != want {
			t.Fatalf("%q has the term %q, want %q", word, got, want)
		}
	}
}

func TestDocument_HasEachTermOnce(t *testing.T) {
	t.Parallel()
	var d Document
	a := NewAnalyzer(DefaultLanguage)
	word := rapid.SampledFrom([]string{"a", "Run", "running", "internationalisation", "internationalist", "東京都", ""})
	rapid.Check(t, func(t *rapid.T) {
		counts, length := map[string]uint64{string(ItemTerm()): 1}, uint64(0)
		for _, words := range rapid.SliceOf(rapid.SliceOf(word)).Draw(t, "texts") {
			s, weight := strings.Join(words, " "), 1+len(words)%3
			d.AddText(a, s, weight)
			d.AddValue([]byte("title"), []byte(s))
			counts[string(AppendValueTerm(nil, "title", s))] = 0
			for _, term := range a.Terms(s) {
				counts[string(AppendWordTerm(nil, term))] += uint64(weight)
				length += uint64(weight)
			}
		}
		var want []byte
		for _, term := range slices.Sorted(maps.Keys(counts)) {
			var w Weight
			if counts[term] > 0 {
				w = MakeWeight(counts[term], length)
			}
			want = appendTerm(want, []byte(term), w)
		}
		if got := d.Encode(); !bytes.Equal(got, want) {
			t.Fatalf("terms %q, want %q", got, want)
		}
	})
}
