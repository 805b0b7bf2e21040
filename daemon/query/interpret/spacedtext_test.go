package interpret

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/testenv"
)

// patternOf defines which texts have a spacing. The releases search with this expression.
func patternOf(w spacing) *regexp.Regexp {
	const times = `\s*(?:\pL{1,6}\.?|["'′″])?\s*[x×*]\s*`
	pattern := `(?:^|[^\pL\d./]|(?:^|\D)[./])` + regexp.QuoteMeta(w.before)
	for i, part := range w.parts {
		switch {
		case w.isTimes(i):
			pattern += times
		case i == 0 || w.isTimes(i-1):
			pattern += part
		default:
			pattern += `[\s.-]*` + part
		}
	}
	if !w.open {
		pattern += regexp.QuoteMeta(w.after) + `(?:$|[^\pL\d./]|[./](?:$|\D))`
	}
	return regexp.MustCompile(pattern)
}

// spacingsOf returns the closed and the open spacings of all words in what a user has typed.
func spacingsOf(typed string) (all []spacing) {
	c := &entity.Collection{}
	c.Analysis = text.Latest
	words, _, _ := split(NewLexer(c, c.Analyzer()), Input{Text: typed})
	for _, w := range words {
		all = append(all, w.spacings...)
	}
	return append(all, unfinished(all)...)
}

func FuzzSpacing_IsInTheTextsOfItsPattern(f *testing.F) {
	f.Add("12v", "a drill with 12 v, and 1.12 v")
	f.Add("1.5v", "1.5-v cells")
	f.Add("2x4x8", "2 in. x 4 in. x 8 ft.")
	f.Add("m8x1.25", "m8 × 1.25/3")
	f.Add("10mmx20mm", `10mm" * 20mm`)
	f.Fuzz(func(t *testing.T, typed, value string) {
		value = strings.ToLower(value)
		for _, w := range spacingsOf(strings.ToValidUTF8(typed, " ")) {
			if got, want := w.isIn(value), patternOf(w).MatchString(value); got != want {
				t.Errorf("%+v is in %q: %t, want %t", w, value, got, want)
			}
		}
	})
}

// A fuzzer rarely comes near a match, so this test puts drawn pieces between the parts themselves.
func TestSpacing_IsInTheTextsOfItsPattern(t *testing.T) {
	t.Parallel()
	pieces := []string{" ", " ", "\n", "\v", ".", "-", "/", "x", "×", "*", `"`, "″", "in", "inches", "é", "1", "5", ",", "\u00a0"}
	r := rand.New(rand.NewPCG(1, 2))
	for _, typed := range []string{"12v", "1.5v", "v12", "2x4", "2x4x8", "2x", "m8x1.25", "10mmx20mm", "1/2x3", "5é"} {
		for _, w := range spacingsOf(typed) {
			pattern, matched := patternOf(w), 0
			for range testenv.Cases(5000) {
				value := ""
				for _, part := range append(append([]string{w.before + w.parts[0]}, w.parts[1:]...), w.after) {
					for range max(r.IntN(6)-2, 0) {
						value += pieces[r.IntN(len(pieces))]
					}
					value += part
				}

				want := pattern.MatchString(value)
				if got := w.isIn(value); got != want {
					t.Fatalf("%+v is in %q: %t, want %t", w, value, got, want)
				}
				if want {
					matched++
				}
			}
			if matched == 0 {
				t.Errorf("no text has %+v", w)
			}
		}
	}
}

func BenchmarkSpacing_LongDescription(b *testing.B) {
	value := strings.Repeat("the drill has 12 speeds and a belt of type v, and comes with 120 bits for wood and steel. ", 40)
	w := spacingsOf("12v")[0]
	b.SetBytes(int64(len(value)))
	for b.Loop() {
		if w.isIn(value) {
			b.Fatal("the description has no 12 v")
		}
	}
}
