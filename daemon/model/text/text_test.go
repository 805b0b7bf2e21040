package text

import (
	"flag"
	"fmt"
	"math"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var update = flag.Bool("update", false, "write testdata/terms.txt; only with a new capability")

// terms are the terms of s, with the words where they differ.
func terms(a *Analyzer, s string) string {
	var all []string
	for word, term := range a.Terms(s) {
		if word != term {
			term = word + "→" + term
		}
		all = append(all, term)
	}
	return strings.Join(all, " ")
}

func TestAnalyzer_FindsWords(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ language, in, want string }{
		{"english", "", ""},
		{"english", "The Godfather, Part II (1974)", "The→the Godfather→godfath Part→part II→ii 1974"},
		{"english", "Amélie’s CAFÉS", "Amélie→ameli s CAFÉS→cafe"},
		{"english", "Ame\u0301lie", "Ame\u0301lie→ameli"},
		{"none", "Straße Ærø ﬁn Ｆｕｌｌ", "Straße→strasse Ærø→aero ﬁn→fin Ｆｕｌｌ→full"},
		{"german", "Häuser", "Häuser→haus"},
		{"none", "七人の侍 x", "七人 人の の侍 x"},
		{"none", "侍", "侍"},
		{"none", "маи\u0306 МАИ\u0306", "май МАЙ→май"},
		{"none", "\u1112\u1161\u11ab\u1100\u1173\u11af か\u3099く", "한글 がく"},
		{"none", "葛\U000e0100城", "葛\U000e0100城→葛城"},
		{"none", "Привет, мир!", "Привет→привет мир"},
		{"none", "नमस्ते दुनिया", "नमस्ते दुनिया"},
		{"none", "\u0301a ❤\ufe0f", "a"},
		{"none", strings.Repeat("é", 100), strings.Repeat("é", 100) + "→" + strings.Repeat("e", 64)},
	} {
		if got := terms(NewAnalyzer(tc.language), tc.in); got != tc.want {
			t.Errorf("%s: %q has terms %q, want %q", tc.language, tc.in, got, tc.want)
		}
	}
}

// No binary may find other terms than the one that wrote an index. If this test fails after an upgrade of Go or of the
// stemmer, the analysis has changed: restore it, or introduce a capability that makes members index everything again.
func TestAnalyzer_IsFrozen(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	for _, language := range EarlyLanguages() {
		fmt.Fprintf(&b, "%s: %s\n", language, terms(NewAnalyzer(language), samples))
	}
	letters := uint64(14695981039346656037)
	for r := rune(0x80); r <= 0x10ffff; r++ {
		if r < 0xd800 || r > 0xdfff {
			for _, c := range append(appendLetter(nil, r), byte(classOf(r))) {
				letters = (letters ^ uint64(c)) * 1099511628211
			}
		}
	}
	fmt.Fprintf(&b, "letters: %x\n", letters)
	if *update {
		if err := os.WriteFile("testdata/terms.txt", []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile("testdata/terms.txt")
	if err != nil || b.String() != string(want) {
		t.Errorf("terms have changed, %v; testdata/terms.txt has those of other binaries", err)
	}
}

const samples = `Running runners ran relational conditional happiness generously skies dying lying news international arguments.
Die Häuser der Bürger, gegangene Verhältnisse, schönsten Mädchen. Les élèves mangeaient nationalement des chevaux heureuses.
Los niños corriendo rápidamente hacia las montañas. Gli amici parlavano velocemente delle città. As crianças corriam felizes.
De kinderen liepen gelukkig naar huizen. Pojkarna sprang lyckligt. Drengene løb lykkeligt. Guttene løp lykkelig. Lapset juoksivat onnellisina taloissa.`

func TestSimilar_CountsErrors(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		word, term string
		most, want int // -1: too many
	}{
		{"godfath", "godfath", 2, 0}, {"godfaht", "godfath", 2, 1}, {"godfth", "godfath", 1, 1}, {"goodfath", "godfath", 1, 1},
		{"godfexh", "godfath", 1, -1}, {"godfexh", "godfath", 2, 2}, {"ab", "abcde", 2, -1}, {"héat", "heat", 1, 1}, {"ca", "abc", 2, -1},
	} {
		got, ok := NewSimilar(tc.word, tc.most).Distance([]byte(tc.term))
		if !ok {
			got = -1
		}
		if got != tc.want {
			t.Errorf("%q and %q differ by %d errors, want %d", tc.word, tc.term, got, tc.want)
		}
	}
}

func TestScores_AreThoseOfBM25(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		items := rapid.Uint64Range(1, 1<<32).Draw(t, "items")
		n := rapid.Uint64Range(1, items).Draw(t, "with the term")
		frequency, length := rapid.Uint64Range(1, 14).Draw(t, "frequency"), rapid.Uint64Range(1, 40_000).Draw(t, "length")
		average := rapid.Uint64Range(1, 5_000).Draw(t, "average")
		got := Stats{Items: items, Length: items * average * 64}.Scores(n, Full)[MakeWeight(frequency, length)]
		f, l := float64(frequency), float64(length)
		want := math.Log(float64(items+1)/(float64(n)+0.5)) * f / (f + 1.2*(0.25+0.75*l/float64(average))) * ScoreUnit
		if math.Abs(float64(got)-want) > 3+0.45*want { // frequencies and lengths are rounded
			t.Fatalf("score %d, want %f", got, want)
		}
	})
}

func TestLog2(t *testing.T) {
	t.Parallel()
	for _, v := range []uint64{1, 2, 3, 5, 1000, 1<<32 + 1, math.MaxUint64} {
		if got, want := Log2(v), math.Log2(float64(v))*65536; math.Abs(float64(got)-want) > 1 {
			t.Errorf("Log2(%d) = %d, want %f", v, got, want)
		}
	}
}

func TestPostings_RoundTrip(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		numbers := rapid.SliceOfDistinct(rapid.Uint32Min(1), rapid.ID[uint32]).Draw(t, "numbers")
		slices.Sort(numbers)
		var want, each []Posting
		for _, n := range numbers {
			want = append(want, Posting{n, Weight(rapid.Byte().Draw(t, "weight"))})
		}
		b := AppendPostings(nil, want)
		got, err := DecodePostings(nil, b)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %v, %v, want %v", got, err, want)
		}
		err = EachPosting(b, func(n uint32, w Weight) { each = append(each, Posting{n, w}) })
		if err != nil || !reflect.DeepEqual(each, want) {
			t.Fatalf("each is %v, %v, want %v", each, err, want)
		}
	})
}

// Runs together have the changes since the first one, wherever a reader begins, and whatever was added and removed again.
func TestRuns_AddUp(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		word := func(name string) string {
			return strings.Repeat("term", rapid.IntRange(0, 2).Draw(t, "long")) + fmt.Sprint(rapid.IntRange(0, 40).Draw(t, name))
		}
		type item struct {
			term   string
			number uint32
		}
		before, now := map[item]Weight{}, map[item]Weight{}
		for range rapid.IntRange(0, 10).Draw(t, "postings before") {
			i := item{word("term"), rapid.Uint32Range(1, 5).Draw(t, "number")}
			before[i], now[i] = 1, 1
		}
		from := word("from")
		var runs, rest Runs // all terms, and those from from on
		for range rapid.IntRange(0, 6).Draw(t, "runs") {
			var d Deltas
			changed := map[item]bool{}
			for range rapid.IntRange(1, 60).Draw(t, "changes") {
				i := item{word("term"), rapid.Uint32Range(1, 5).Draw(t, "number")}
				if changed[i] { // a batch says only how it ends
					continue
				}
				changed[i] = true
				if w, ok := now[i]; ok {
					d.Remove([]byte(i.term), Posting{i.number, w})
					delete(now, i)
				}
				if w := rapid.ByteRange(0, 2).Draw(t, "weight"); w > 0 {
					d.Add([]byte(i.term), Posting{i.number, Weight(w)})
					now[i] = Weight(w)
				}
			}
			encoded := d.Append(nil)
			all, err := OpenRun(encoded, nil)
			if err != nil || d.Len() != 0 {
				t.Fatalf("open: %v, %d changes are left", err, d.Len())
			}
			part, _ := OpenRun(encoded, []byte(from))
			runs, rest = append(runs, all), append(rest, part)
		}
		want := map[string]Changes{}
		for i, w := range before {
			if now[i] != w {
				c := want[i.term]
				c.Removed = append(c.Removed, Posting{i.number, w})
				want[i.term] = c
			}
		}
		for i, w := range now {
			if before[i] != w {
				c := want[i.term]
				c.Added = append(c.Added, Posting{i.number, w})
				want[i.term] = c
			}
		}
		same := func(a, b []Posting) bool {
			b = slices.SortedFunc(slices.Values(b), comparePostings)
			return slices.Equal(a, b)
		}
		for _, runs := range []Runs{runs, rest} {
			last, found := "", 0
			first := word("first")
			for c, err := range runs.From([]byte(first)) {
				term := string(c.Term)
				if err != nil || term <= last || term < first {
					t.Fatalf("after %q, from %q: %q, %v", last, first, term, err)
				}
				last = term
				if !same(c.Added, want[term].Added) || !same(c.Removed, want[term].Removed) {
					t.Fatalf("%q: %v, want %v", term, c, want[term])
				}
				if len(c.Added)+len(c.Removed) > 0 {
					found++
				}
			}
			for term, w := range want {
				c, err := runs.Find([]byte(term))
				if &runs[0] == &rest[0] && term < from {
					w = Changes{}
				}
				if err != nil || !same(c.Added, w.Added) || !same(c.Removed, w.Removed) {
					t.Fatalf("find %q: %v, %v, want %v", term, c, err, w)
				}
				if len(w.Added)+len(w.Removed) > 0 && term >= first {
					found--
				}
			}
			if found != 0 {
				t.Fatalf("%d terms too many", found)
			}
		}
		for term, c := range want {
			var list, has []Posting
			h := Head{}
			for i, w := range before {
				if i.term == term {
					list = append(list, Posting{i.number, w})
				}
			}
			slices.SortFunc(list, comparePostings)
			h.Items, h.Newest = uint32(len(list)), AppendPostings(nil, list)
			slices.SortFunc(c.Added, comparePostings)
			slices.SortFunc(c.Removed, comparePostings)
			h = h.With(c)
			b, err := h.Remaining(h.Newest)
			if err == nil {
				has, err = DecodePostings(nil, b)
			}
			list = nil
			for i, w := range now {
				if i.term == term {
					list = append(list, Posting{i.number, w})
				}
			}
			slices.SortFunc(list, comparePostings)
			if err != nil || !same(list, has) || int(h.Items) != len(list) {
				t.Fatalf("with changes, %q has %v, %v, %d items, want %v", term, has, err, h.Items, list)
			}
		}
	})
}

func FuzzDecode(f *testing.F) {
	var d Deltas
	d.Add([]byte("ab"), Posting{1, 2})
	d.Remove([]byte("b"), Posting{3, 4})
	f.Add(d.Append(nil))
	f.Add(AppendPostings(nil, []Posting{{1, 2}, {300, 4}}))
	f.Add(appendTerm(nil, []byte("ab"), 3))
	f.Fuzz(func(t *testing.T, b []byte) {
		if got, err := DecodePostings(nil, b); err == nil {
			if _, err := DecodePostings(nil, AppendPostings(nil, got)); err != nil {
				t.Error(err)
			}
		}
		_ = EachPosting(b, func(uint32, Weight) {})
		if r, err := OpenRun(b, nil); err == nil {
			_, _ = Runs{r}.Find([]byte("b"))
			for _, err := range (Runs{r, r}).From(nil) {
				if err != nil {
					break
				}
			}
		}
		if got, err := DecodeTerms(nil, b); err == nil {
			var encoded []byte
			for _, term := range got {
				encoded = appendTerm(encoded, term.Text, term.Weight)
			}
			if again, err := DecodeTerms(nil, encoded); err != nil || !reflect.DeepEqual(again, got) {
				t.Errorf("%v becomes %v, %v", got, again, err)
			}
		}
	})
}

func TestRemaining_RemovesPostingsFromEveryAddedHead(t *testing.T) {
	stored := AppendPostings(nil, []Posting{{5, 1}, {9, 1}, {2, 1}, {3, 1}, {7, 1}, {7, 2}})
	h := Head{removed: []Posting{{2, 1}, {4, 1}, {7, 2}, {9, 1}}}

	got, err := h.Remaining(stored)
	if want := AppendPostings(nil, []Posting{{5, 1}, {3, 1}, {7, 1}}); err != nil || !slices.Equal(got, want) {
		t.Errorf("Remaining = %v, %v, want %v", got, err, want)
	}
}

func TestScore_AgreesWithTheTable(t *testing.T) {
	t.Parallel()
	for _, stats := range []Stats{{}, {Items: 3, Length: 700}, {Items: 1_000_000, Length: 4_000_000_000}} {
		for _, n := range []uint64{0, 1, 3, 50_000} {
			for weight, want := range stats.Scores(n, Full) {
				if got := stats.Score(n, Weight(weight)); got != want {
					t.Fatalf("%+v, %d items, weight %d: score %d, want %d", stats, n, weight, got, want)
				}
			}
		}
	}
}
