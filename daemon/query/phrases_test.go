package query_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/text"
)

func typedIn(input string) (r query.SearchRequest) {
	r.Text, r.Phrases = query.Parse(input)
	r.Limit = 100
	return r
}

// shelf returns a group with items whose ids are their places in attrs.
func shelf(t testing.TB, attrs ...string) *group {
	g := newGroup(t, false)
	t.Cleanup(g.close)
	g.add(command.EncodeFeature(ident.CapFinding))
	for i, a := range attrs {
		g.write(command.Item{ID: fmt.Sprint(i), Attrs: []byte(a)})
	}
	g.index(1000)
	return g
}

func sortedIDs(r query.SearchResult) string {
	return strings.Join(slices.Sorted(slices.Values(ids(r))), " ")
}

func TestParse(t *testing.T) {
	for _, plain := range []string{"", "spider-man", "a - b", "a -", "--force", "-5 degrees", `12" vinyl`, `""`, `a "`, "don't"} {
		if text, phrases := query.Parse(plain); text != plain || phrases != nil {
			t.Errorf("%q: got %q and %v, want it unchanged", plain, text, phrases)
		}
	}
	for input, want := range map[string]string{
		`"a b" c`:          "a b c [{a b false false}]",
		`“a b” „c“ «d»`:    "a b c d [{a b false false} {c false false} {d false false}]",
		`c "a b`:           "c a b [{a b false true}]",
		`-a b -spider-man`: "b [{a true false} {spider-man true false}]",
		`a -"b c" -“d e`:   "a [{b c true false} {d e true false}]",
		`"a -b"`:           "a -b [{a -b false false}]",
		`映画「東京」`:           "映画 東京 [{東京 false false}]",
	} {
		text, phrases := query.Parse(input)
		if got := fmt.Sprint(strings.Join(strings.Fields(text), " "), " ", phrases); got != want {
			t.Errorf("%s: got %s, want %s", input, got, want)
		}
	}
}

func TestSearch_PhrasesAndNegations(t *testing.T) {
	g := shelf(t,
		`{"kind":"x","title":"The Dark Knight"}`,
		`{"kind":"y","title":"Knight in the Dark"}`,
		`{"kind":"y","tags":["dark","knight"]}`,
		`{"kind":"x","title":"Dark Knights Rise"}`,
		`{"kind":"y","title":"Dark Water"}`,
	)
	for input, want := range map[string]string{
		`"dark knight"`:            "0 3",
		`"knight dark"`:            "",
		`"dark kni"`:               "",
		`"dark kni`:                "0 3",
		`"kni`:                     "0 1 2 3",
		`"dark knihgt"`:            "",
		`"dark knight" -rise`:      "0",
		`"dark knight" "the dark"`: "0",
		`dark -"dark knight"`:      "1 2 4",
		`dark -knight`:             "4",
		`dark -kni`:                "0 1 2 3 4",
		`-knight`:                  "4",
		`-dark-knight`:             "1 2 4",
	} {
		r := typedIn(input)
		r.Facets = []string{"kind"}
		got := g.search(r)
		counted := 0
		for _, v := range got.Facets[0].Values {
			counted += v.Count
		}
		if n := len(strings.Fields(want)); sortedIDs(got) != want || got.Matches != n || counted != n || len(got.Corrections) > 0 {
			t.Errorf("%s: got %q, %d matches, %d in facets and corrections %v; want %q", input, sortedIDs(got), got.Matches, counted, got.Corrections, want)
		}
	}
	r := typedIn("watre")
	if got := sortedIDs(g.search(r)); got != "4" {
		t.Errorf("with corrections: got %q", got)
	}
	r.NoTypos = true
	if got := sortedIDs(g.search(r)); got != "" {
		t.Errorf("without corrections: got %q", got)
	}
	view := g.store.NewView()
	defer func() { _ = view.Close() }()
	r = typedIn("dark" + strings.Repeat(" -a", query.MaxWords))
	r.Collection = "default"
	if _, err := querytest.Search(view, r); !errors.As(err, new(*query.TooManyWordsError)) {
		t.Errorf("too many negations: got %v", err)
	}
}

func TestSearch_PhrasesDoNotCountDeletedItems(t *testing.T) {
	t.Parallel()
	g := shelf(t, `{"title":"red car"}`, `{"title":"red bus"}`)
	long := fmt.Appendf(nil, `{"text":%q}`, strings.Repeat("word ", 4_000)) // as much as one entry indexes
	g.write(command.Item{ID: "long", Attrs: long}, command.Delete{ID: "0"})
	g.apply()
	if got := g.search(typedIn(`"red"`)); got.Unindexed == 0 || got.Matches != 1 || sortedIDs(got) != "1" {
		t.Errorf("%d matches while %d items are pending: %v", got.Matches, got.Unindexed, ids(got))
	}
}

func TestSearch_PhrasesAndNegationsKnowJoinedWords(t *testing.T) {
	g := shelf(t, `{"text":"Spider-Man returns"}`, `{"text":"Spiderman returns"}`, `{"text":"KT-204-DRE returns"}`, `{"text":"25 returns"}`)
	for input, want := range map[string]string{
		`returns -spiderman`:  "2 3",
		`returns -spider-man`: "2 3",
		`"spiderman"`:         "0 1",
		`"spider-man"`:        "0 1",
		`"kt204dre"`:          "2",
		`returns -kt204dre`:   "0 1 3",
		`returns -"2.5"`:      "0 1 2 3",
	} {
		if got := sortedIDs(g.search(typedIn(input))); got != want {
			t.Errorf("%s: got %q, want %q", input, got, want)
		}
	}
}

func TestSearch_EqualityOfTextsThatAreNumbers(t *testing.T) {
	g := shelf(t, `{"v":"1.1"}`, `{"v":"1.10"}`, `{"v":1.1}`)
	for condition, want := range map[string]string{"v:1.10": "1 2", `v:"1.10"`: "1 2", "v:1.1": "0 2", "-v:1.10": "0", "v:1.1..1.1": "0 1 2"} {
		f, err := filter.Parse(condition)
		if got := sortedIDs(g.search(query.SearchRequest{Filter: f, Limit: 10})); err != nil || got != want {
			t.Errorf("%s: got %q, want %q; error %v", condition, got, want, err)
		}
	}
}

// Phrases and synonyms rely on this to stem few words.
func TestTerms_KeepTheirFirstLetter(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	letters := []rune("aaeeiiouyybcdghjlmnqrrssttvxzéäßã")
	for _, language := range text.Languages() {
		a := text.NewAnalyzerOf(language, text.Version2)
		for range 3000 {
			word := []rune{'a' + random.Int32N(26)}
			for range random.IntN(6) {
				word = append(word, letters[random.IntN(len(letters))])
			}
			if term := a.Term(string(word)); rune(term[0]) != word[0] {
				t.Fatalf("%s: %q has the term %q", language, string(word), term)
			}
		}
	}
}

func TestSearch_Highlights(t *testing.T) {
	g := shelf(t, "{\"tags\":[\"sun\",\"a <b>knight\"],\"text\":\"knight\",\"title\":\"😀 Cafe\u0301 \\\"Knights\\\" 東京都\"}")
	schema := entity.DefaultCollection().Schema
	var err error
	schema.Synonyms, err = entity.MakeSynonyms(map[string][]string{"みやこ": {"都"}})
	if err != nil {
		t.Fatal(err)
	}
	g.write(command.Collection{Schema: schema})
	g.index(1)
	for input, want := range map[string]map[string][]api.Highlight{
		"cafe":   {"title": {{Start: 3, End: 8, ByteStart: 5, ByteEnd: 11}}},
		"東京都":    {"title": {{Start: 19, End: 22, ByteStart: 22, ByteEnd: 31}}},
		"knihgt": {"title": {{Start: 10, End: 17, ByteStart: 13, ByteEnd: 20}}, "tags": {{Element: 1, Start: 5, End: 11, ByteStart: 5, ByteEnd: 11}}},
		"東":      {"title": {{Start: 19, End: 20, ByteStart: 22, ByteEnd: 25}}},
		"みやこ":    {"title": {{Start: 21, End: 22, ByteStart: 28, ByteEnd: 31}}},
		"su":     {"tags": {{End: 3, ByteEnd: 3}}},
	} {
		r := typedIn(input)
		r.Highlight = []string{"title", "tags", "missing"}
		if got := g.search(r).Hits; len(got) != 1 || !reflect.DeepEqual(got[0].Highlights, want) {
			t.Errorf("%s: got %+v, want %+v", input, got, want)
		}
	}
}

func TestSearch_Synonyms(t *testing.T) {
	g := shelf(t, `{"title":"NYC map"}`, `{"title":"New York map"}`, `{"title":"York map"}`, `{"title":"Sofa"}`, `{"title":"Couch"}`)
	schema := entity.DefaultCollection().Schema
	var err error
	schema.Synonyms, err = entity.MakeSynonyms(map[string][]string{"NYC": {"new york"}, "big apple": {"nyc", "new york"}, "couch": {"sofa"}})
	if err != nil {
		t.Fatal(err)
	}
	g.write(command.Collection{Schema: schema})
	if steps := g.index(1); steps > 0 {
		t.Errorf("synonyms needed %d steps of indexing", steps)
	}
	for input, want := range map[string]string{"nyc": "0 1", "big apple": "0 1", "apple": "", "couches": "4 3", "sofa": "3", `"couch"`: "4"} {
		r := typedIn(input)
		r.Explain = true
		got := g.search(r)
		if strings.Join(ids(got), " ") != want || got.Matches != len(got.Hits) {
			t.Errorf("%s: got %v and %d matches, want %s", input, ids(got), got.Matches, want)
		}
		for _, h := range got.Hits {
			if !h.Full || len(h.Explanation.Words) != len(strings.Fields(input)) {
				t.Errorf("%s: item %s does not match every word: %+v", input, h.ID, h.Explanation)
			}
		}
	}
}

// BenchmarkSearch_UnknownWords searches a dictionary of 400,000 random words, of which half have one first letter.
func BenchmarkSearch_UnknownWords(b *testing.B) {
	random := rand.New(rand.NewPCG(1, 2))
	words := func(n int, first string) string {
		var all []byte
		for range n {
			all = append(append(all, ' '), first...)
			for range 9 {
				all = append(all, byte('a'+random.IntN(26)))
			}
		}
		return string(all)
	}
	attrs := make([]string, 2000)
	for i := range attrs {
		attrs[i] = fmt.Sprintf(`{"text":%q}`, words(100, "s")+words(100, ""))
	}
	g := shelf(b, attrs...)
	for name, input := range map[string]string{"one": words(1, "s"), "64 with one letter": words(64, "s"), "64": words(64, "")} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				g.search(typedIn(input))
			}
		})
	}
}
