package query_test

import (
	"compress/gzip"
	"encoding/json"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

// sampleTitles returns the titles of the films of tidald dev.
func sampleTitles(t *testing.T) (titles []string) {
	f, err := os.Open("../dev/sample/movies.ndjson.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	lines, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	for d := json.NewDecoder(lines); d.More(); {
		var film struct{ Title any }
		if err := d.Decode(&film); err != nil {
			t.Fatal(err)
		}
		if title, ok := film.Title.(string); ok && title != "" {
			titles = append(titles, title)
		}
	}
	return titles
}

// mistyped returns word with a letter that is wrong, missing or too much at a place, or exchanged with the next one.
func mistyped(r *rand.Rand, word string, at int) string {
	for {
		letter, typed := string('a'+r.Int32N(26)), word
		switch kind := r.IntN(4); {
		case kind == 0:
			typed = word[:at] + letter + word[at+1:]
		case kind == 1:
			typed = word[:at] + word[at+1:]
		case kind == 2:
			typed = word[:at] + letter + word[at:]
		case at+1 < len(word):
			typed = word[:at] + word[at+1:at+2] + word[at:at+1] + word[at+2:]
		}
		if typed != word {
			return typed
		}
	}
}

// The mistyped word is searched alone, so that no other word of the title can find the film.
func TestCorrections_FindTheFilmsOfTheSample(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	titles := sampleTitles(t)
	g := titled(t, entity.DefaultSearch(), titles...)
	long := regexp.MustCompile(`^[a-z]{6,}$`)
	for _, tc := range []struct {
		name  string
		place func(r *rand.Rand, letters int) int
		least float64
	}{
		{"any letter", (*rand.Rand).IntN, 0.98},
		{"the first letter", func(*rand.Rand, int) int { return 0 }, 0.90},
	} {
		r := rand.New(rand.NewPCG(1, 2))
		var missed []string
		tried := 0
		for i, title := range titles {
			for word := range strings.FieldsSeq(strings.ToLower(title)) {
				if !long.MatchString(word) {
					continue
				}
				tried++
				typed := mistyped(r, word, tc.place(r, len(word)))
				if !slices.Contains(ids(g.search(query.SearchRequest{Text: typed, Limit: 100})), strconv.Itoa(i)) {
					missed = append(missed, typed+" for "+word)
				}
			}
		}
		share := 1 - float64(len(missed))/float64(tried)
		t.Logf("an error in %s: %.4f of %d words find their film", tc.name, share, tried)
		if tried < 2000 || share < tc.least {
			t.Errorf("want %.2f; some that do not: %q", tc.least, missed[:min(len(missed), 60)])
		}
	}
}

// Every keystroke from the fifth letter on counts, once the error is typed and while the word is not finished.
func TestCorrections_FindTheFilmsWhileTheyAreTyped(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	titles := sampleTitles(t)
	g := titled(t, entity.DefaultSearch(), titles...)
	long, r := regexp.MustCompile(`^[a-z]{7,}$`), rand.New(rand.NewPCG(1, 2))
	var missed []string
	tried := 0
	for i, title := range titles {
		for word := range strings.FieldsSeq(strings.ToLower(title)) {
			if !long.MatchString(word) {
				continue
			}
			at := 1 + r.IntN(len(word)-2)
			typed := mistyped(r, word, at)
			for end := max(at+1, 5); end < len(typed); end++ {
				tried++
				if !slices.Contains(ids(g.search(query.SearchRequest{Text: typed[:end], Limit: 100})), strconv.Itoa(i)) {
					missed = append(missed, typed[:end]+" for "+word)
				}
			}
		}
	}
	share := 1 - float64(len(missed))/float64(tried)
	t.Logf("%.4f of %d keystrokes find their film", share, tried)
	if tried < 2000 || share < 0.98 {
		t.Errorf("want 0.98; some that do not: %q", missed[:min(len(missed), 60)])
	}
}
