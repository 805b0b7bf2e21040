package query_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query"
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

// Phrases and synonyms rely on this to stem few words.
func TestTerms_KeepTheirFirstLetter(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	letters := []rune("aaeeiiouyybcdghjlmnqrrssttvxzéäßã")
	for _, language := range text.Languages() {
		a := text.NewAnalyzerOf(language, text.Version2)
		if !a.KeepsInitials() {
			continue
		}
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
