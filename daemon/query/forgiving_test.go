package query_test

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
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

func TestCorrections_PassOverAnErrorInFewItems(t *testing.T) {
	t.Parallel()
	titles := slices.Concat([]string{"Whirpool filter"}, slices.Repeat([]string{"Whirlpool washer"}, 40), []string{"Wisher", "Wisher", "Wisher"},
		slices.Repeat([]string{"Skirt"}, 5), slices.Repeat([]string{"Shirt"}, 120))
	g := titled(t, entity.DefaultSearch(), titles...)
	for typed, want := range map[string]int{"whirpool": 41, "whirpoo": 41, "whirpool washer": 40, "whirlpool": 40, `"whirpool"`: 1, "wisher": 3, "shirlpo": 40, "skirt": 5} {
		r := query.SearchRequest{Text: typed, AllWords: true, Limit: 1}
		if typed[0] == '"' {
			r.Text, r.NoTypos = strings.Trim(typed, `"`), true
		}
		if found := g.search(r); found.Matches != want || typed == "whirpool" && found.Hits[0].ID != "0" {
			t.Errorf("%q has %d matches, and begins with %v; want %d, and what was typed first", typed, found.Matches, ids(found), want)
		}
	}
}

func TestSearch_FindsThePartsOfAWordApart(t *testing.T) {
	t.Parallel()
	titles := []string{
		"Stud 2 x 4 x 8", "Stud 2 in. x 4 in. x 8 ft.", "Stud 2×4×8", "Stud 2x4x8", "Board 2 x 8 x 4", "Lath 1/2 x 4 x 8", "Beam 2 x 4 x 8.5", "Pack of 2, 4 or 8 X",
		"Drill 12 V", "Drill 12V", "Drill 18 V with 12 bits",
		"Bolt M8 x 40", "Nut M8 x 1.25", "Tube 10mm x 20mm", `{"about":"Cell of 1.5 V"}`, `{"about":"Charger of 5 V and 1 A"}`,
	}
	g := titled(t, entity.DefaultSearch(), titles...)
	for typed, want := range map[string][]string{
		"2x4x8": titles[:4], "stud 2X4X8": titles[:4], "2x4x8ft": titles[1:2], "12v drill": titles[8:10],
		"m8x40": titles[11:12], "m8x1.25": titles[12:13], "10mmx20mm": titles[13:14], "1.5v": titles[14:15],
	} {
		if got := withAllWords(g, titles, typed); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
			t.Errorf("%q finds %q, want %q", typed, got, want)
		}
	}
	if found := g.search(typedIn(`"2x4x8"`)); found.Matches != 4 {
		t.Errorf("in quotes, 2x4x8 finds %v, want the four studs", ids(found))
	}
}

func TestCorrections_AreTheLikeliestWords(t *testing.T) {
	t.Parallel()
	titles := []string{"Running", "Runs", "Bus", "Night", "Spider-Man", "Refrigerators", "Холодильник", "Éléphants", "Monster", "Minister"}
	g := titled(t, entity.DefaultSearch(), titles...)
	for typed, want := range map[string][]string{
		"runnign":       {"Running", "Runs"}, // as the right word does
		"bunning":       {"Running", "Runs"}, // although its stem is similar to "bus"
		"urnning":       {"Running", "Runs"},
		"nihgts":        {"Night"},
		"spidremna":     nil,
		"spidermna":     {"Spider-Man"},
		"refrigeartros": {"Refrigerators"},
		"золодильник":   {"Холодильник"},
		"lephants":      {"Éléphants"},
		"elephatns":     {"Éléphants"},
		"monsterr":      {"Monster"},
	} {
		if got := withAllWords(g, titles, typed); !slices.Equal(got, want) {
			t.Errorf("%q finds %q, want %q", typed, got, want)
		}
	}
}

func TestSearch_FindsAnItemByItsCode(t *testing.T) {
	t.Parallel()
	settings := entity.DefaultSearch()
	settings.Fields = []entity.SearchField{{Name: "title", Weight: 3}}
	g := titled(t, settings)
	for _, item := range [][2]string{
		{"filter", `{"title":"KT-204-DRE"}`}, {"KT-204-DRE", `{"title":"Kettle"}`}, {"XB77Z", `{"title":"Speaker"}`},
		{"300", `{"title":"Alien"}`}, {"sparta", `{"title":"300"}`}, {"Blue Vase", `{}`}, {"25", `{}`}, {"gone-1", `{}`},
		{"lamp", `{"sku":4006381333931}`}, {"desk", `{"sku":["D-1","D-2"]}`},
	} {
		g.write(command.Item{ID: item[0], Attrs: []byte(item[1])})
	}
	g.write(command.Signal{Item: "filter", Type: "view", Milli: 1000}, command.Signal{Item: "early-1", Type: "view", Milli: 1000}, command.Delete{ID: "gone-1"})
	g.index(100)
	for typed, want := range map[string]string{
		"KT-204-DRE": "KT-204-DRE,filter", " kt-204-dre ": "KT-204-DRE,filter", "kt204dre": "KT-204-DRE,filter", "kt 204 dre": "KT-204-DRE,filter",
		`"KT-204-DRE"`: "KT-204-DRE,filter", "kettle KT-204-DRE": "KT-204-DRE", "xb77z": "XB77Z", "xb-77-z": "XB77Z", "speaker -XB77Z": "",
		"300": "sparta,300", "Blue Vase": "Blue Vase", "LAMP": "lamp", "4006381333931": "lamp", "d-2": "desk",
		"2.5": "", "gone-1": "", "early-1": "",
	} {
		r := typedIn(typed)
		r.Explain = true
		got := g.search(r)
		if found := strings.Join(ids(got)[:got.Matches], ","); found != want {
			t.Errorf("%q finds %q, want %q", typed, found, want)
		}
		for _, h := range got.Hits {
			sum := h.Explanation.Popularity
			for _, w := range h.Explanation.Words {
				sum += w.Score
			}
			if fmt.Sprintf("%.6f", sum) != fmt.Sprintf("%.6f", h.Score) {
				t.Errorf("%q: item %s has the score %v, but its parts are %+v", typed, h.ID, h.Score, h.Explanation)
			}
		}
	}
}

func TestSearch_PrefersTheOrderOfTheWords(t *testing.T) {
	t.Parallel()
	titles := slices.Repeat([]string{"Chocolate Milk"}, 150)
	titles = append(titles, "Milk Chocolate", `{"about":"man bites dog"}`, `{"about":"dog bites man"}`, `{"about":"bites dog man"}`)
	g := titled(t, entity.DefaultSearch(), titles...)
	g.write(command.Signal{Item: "151", Type: "view", Milli: 1000}, command.Signal{Item: "152", Type: "view", Milli: 1000}, command.Signal{Item: "153", Type: "view", Milli: 1000})
	g.apply()
	for typed, want := range map[string][]string{
		"milk chocolate": {"150", "0", "1"}, "milk choc": {"150", "0", "1"}, "mlik chocolates": {"150", "0", "1"}, "chocolate milk": {"0", "1", "2"},
		"dog bites man": {"152", "153", "151"}, "dog man": {"153", "152", "151"}, "dog bites zebra": {"152", "151", "153"},
	} {
		for limit := 1; limit <= len(want); limit++ {
			if got := ids(g.search(query.SearchRequest{Text: typed, Limit: limit})); !slices.Equal(got, want[:limit]) {
				t.Errorf("%q finds %q, want %q", typed, got, want[:limit])
			}
		}
	}
}
