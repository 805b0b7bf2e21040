package query_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/replication/apply"
)

// film is an item as the model has it.
type film struct {
	id     string
	number int // of its creation
	attrs  map[string]any
	views  int
	hidden bool
}

// fieldWeight returns how often the words of an attribute of a film count.
func fieldWeight(s entity.Search, name string) int {
	if len(s.Fields) == 0 {
		return cmp.Or(map[string]int{"title": 3}[name], 1)
	}
	if at := slices.IndexFunc(s.Fields, func(f entity.SearchField) bool { return f.Name == name }); at >= 0 {
		return s.Fields[at].Weight
	}
	return 0
}

// weights returns the terms of a film, and their weights.
func (f *film) weights(s entity.Search) (map[string]text.Weight, text.Weight) {
	counts, length := map[string]uint64{}, uint64(0)
	for name, value := range f.attrs {
		values, many := value.([]any)
		if !many {
			values = []any{value}
		}
		for _, v := range values {
			words, _ := v.(string)
			for _, term := range text.NewAnalyzer(s.Language).Terms(words) {
				counts[term] += uint64(fieldWeight(s, name))
				length += uint64(fieldWeight(s, name))
			}
		}
	}
	weights := map[string]text.Weight{}
	for term, n := range counts {
		if n > 0 {
			weights[term] = text.MakeWeight(n, length)
		}
	}
	return weights, text.MakeWeight(1, length)
}

// proximityPoints gives each word of a search 1 point if it follows its predecessor in one text of a film, 4 if it does so
// directly, and 5 if both are also spelled as typed. matched has the terms that each word matches.
func (f *film) proximityPoints(s entity.Search, typed string, matched []map[string]uint64) (points uint64) {
	var words, terms []string
	for word, term := range text.NewAnalyzer(s.Language).Terms(typed) {
		words, terms = append(words, word), append(terms, term)
	}
	spells := func(i int, written string) bool {
		isCorrected := slices.Max(append(slices.Collect(maps.Values(matched[i])), 0)) <= 600
		return isCorrected || written == words[i] || i == len(words)-1 && strings.HasPrefix(written, words[i])
	}

	for i := 1; i < len(matched); i++ {
		best := uint64(0)
		for _, name := range []string{"title", "plot"} {
			if fieldWeight(s, name) == 0 {
				continue
			}
			follows := uint64(0) // the most points of word i at the next place
			for written, term := range text.NewAnalyzer(s.Language).Terms(f.attrs[name].(string)) {
				isFirst, isSecond := matched[i-1][term] > 0, matched[i][term] > 0
				if isSecond {
					best = max(best, min(follows, 4))
				}
				if isSecond && follows == 5 && spells(i, written) {
					best = 5
				}
				if isFirst && isSecond && term != terms[i-1] {
					best = max(best, 4)
				}

				switch {
				case isFirst && spells(i-1, written):
					follows = 5
				case isFirst:
					follows = 4
				default:
					follows = min(follows, 1)
				}
			}
		}
		points += best
	}
	return points
}

// addProximity raises the scores of some films for the order of their words.
func addProximity(some []*scoredFilm, s entity.Search, typed string, matched []map[string]uint64, allWords uint) {
	for _, f := range some {
		gain, points := uint64(2<<16), f.proximityPoints(s, typed, matched)
		if bits.OnesCount(allWords) == 1 {
			gain /= 8
		}
		if points == 0 {
			continue
		}
		for range len(matched) + 1 {
			gain = gain * points / uint64(5*(len(matched)-1))
		}
		f.score += max(f.score*gain>>16, points)
	}
}

func (f *film) has(attribute, value string) bool {
	values, many := f.attrs[attribute].([]any)
	if !many {
		values = []any{f.attrs[attribute]}
	}
	return slices.Contains(values, any(value))
}

// scoredFilm is a film with what the words of a search give it.
type scoredFilm struct {
	*film
	terms map[string]text.Weight

	// words has a bit for each word of the search that the film has and that is not small, and counting is their score.
	words    uint
	counting uint64

	text    uint64 // the score of all words
	score   uint64 // with popularity
	isMatch bool
}

// naiveSearch is what a search asks of the model.
type naiveSearch struct {
	text    string
	sees    func(*film) bool // its user has not hidden the film
	selects func(*film) bool // the film passes its filter
}

// naiveTerms returns the terms that a word matches, with their shares of the score in thousandths.
func naiveTerms(word, term string, isLast bool, frequency map[string]uint64) map[string]uint64 {
	shares := map[string]uint64{}
	if frequency[term] > 0 {
		shares[term] = 1000
	}
	for other := range frequency {
		if isLast && other != term && strings.HasPrefix(other, text.Fold(word)) {
			shares[other] = 800
		}
	}
	if len(shares) > 0 {
		return shares
	}

	for other := range frequency {
		typos, ok, _ := text.NewSpeller(term, text.Typos(utf8.RuneCountInString(text.Fold(word)))).Next([]rune(other), 0)
		if ok && typos > 0 && other[0] == term[0] {
			shares[other] = []uint64{0, 600, 300}[typos]
		}
	}
	return shares
}

// scoreFilms scores all films for a text. It also returns the terms that each word matches, and a bit for each word that is not small.
func scoreFilms(films map[string]*film, s entity.Search, typed string) (all []*scoredFilm, matched []map[string]uint64, allWords uint) {
	frequency := map[string]uint64{}
	stats := text.Stats{}
	for _, f := range films {
		weights, length := f.weights(s)
		all = append(all, &scoredFilm{film: f, terms: weights})
		for term := range weights {
			frequency[term]++
		}
		stats.Items++
		stats.Length += length.Length()
	}

	var words, terms []string
	for word, term := range text.NewAnalyzer(s.Language).Terms(typed) {
		words, terms = append(words, word), append(terms, term)
	}

	// "the" is the only small word of the vocabulary.
	hasOthers := slices.ContainsFunc(words, func(word string) bool { return word != "the" })
	for i, word := range words {
		isSmall := word == "the" && hasOthers && s.Language == "english"
		if !isSmall {
			allWords |= 1 << i
		}

		shares := naiveTerms(word, terms[i], i == len(words)-1, frequency)
		matched = append(matched, shares)
		items := uint64(0)
		for term := range shares {
			items = max(items, frequency[term])
		}

		for _, f := range all {
			best := uint32(0)
			for term, share := range shares {
				if weight, ok := f.terms[term]; ok {
					best = max(best, stats.Scores(items, share)[weight], 1)
				}
			}
			f.text += uint64(best)
			if best > 0 && !isSmall {
				f.words |= 1 << i
				f.counting += uint64(best)
			}
		}
	}
	return all, matched, allWords
}

// bestWords returns the sets of words of which a match needs one: all words if any film has them, or else those of the best films.
func bestWords(films []*scoredFilm, allWords uint) (sets []uint) {
	highest := uint64(0)
	for _, f := range films {
		if f.words == allWords {
			return []uint{allWords}
		}
		highest = max(highest, f.counting)
	}

	for _, f := range films {
		if f.counting == highest {
			sets = append(sets, f.words)
		}
	}
	return sets
}

// addPopularity raises the scores of some films by their views, in relation to those of the most popular of all films.
func addPopularity(some []*scoredFilm, all map[string]*film, s entity.Search) {
	most := 0
	for _, f := range all {
		most = max(most, f.views)
	}

	rank := func(views int) entity.Mass {
		row := entity.Row{Exists: true}
		for range views {
			row.Observe(0, 1000, entity.MakeMass(1e6, entity.MakeTick(now, entity.DefaultCollection().HalfLife)))
		}
		return row.Rank()
	}
	for _, f := range some {
		f.score = f.text
		if most > 0 {
			f.score += f.text * uint64(rank(f.views).Popularity(rank(most))) * uint64(s.Popularity) / (1000 << 16)
		}
	}
}

// naive ranks the films by the definition of a search.
func naive(films map[string]*film, s entity.Search, search naiveSearch) (order []string, matches int) {
	all, matched, allWords := scoreFilms(films, s, search.text)
	all = slices.DeleteFunc(all, func(f *scoredFilm) bool { return f.words == 0 || !search.sees(f.film) })

	// The filter has no say in which words count.
	needed := bestWords(all, allWords)
	all = slices.DeleteFunc(all, func(f *scoredFilm) bool { return !search.selects(f.film) })
	for _, f := range all {
		f.isMatch = slices.ContainsFunc(needed, func(words uint) bool {
			hasMore := bits.OnesCount(f.words) > bits.OnesCount(words)
			return f.words&words == words || hasMore
		})
		if f.isMatch {
			matches++
		}
	}

	addPopularity(all, films, s)
	addProximity(all, s, search.text, matched, allWords)
	slices.SortFunc(all, func(x, y *scoredFilm) int {
		if x.isMatch != y.isMatch {
			return map[bool]int{true: -1, false: 1}[x.isMatch]
		}
		return cmp.Or(cmp.Compare(y.score, x.score), cmp.Compare(x.number, y.number))
	})
	for _, f := range all {
		order = append(order, f.id)
	}
	return order, matches
}

// Whatever was written, and however the log was divided, a search ranks as the definition says.
func TestSearch_RanksAsTheNaiveModel(t *testing.T) {
	t.Parallel()
	vocabulary := []string{"alien", "aliens", "godfather", "godmother", "the", "night", "nights", "dark", "running", "run", "runaway", "café", "x", "heatwave", "heat"}
	rapid.Check(t, func(t *rapid.T) {
		g := newGroup(t, false)
		defer g.close()
		films, created := map[string]*film{}, 0
		settings := entity.DefaultSearch()
		words := func(name string, most int) string {
			return strings.Join(rapid.SliceOfN(rapid.SampledFrom(vocabulary), 0, most).Draw(t, name), " ")
		}
		for range rapid.IntRange(1, 60).Draw(t, "writes") {
			id := fmt.Sprint("m", rapid.IntRange(0, 20).Draw(t, "id"))
			switch rapid.IntRange(0, 9).Draw(t, "write") {
			case 0:
				g.write(command.Delete{ID: id})
				delete(films, id)
			case 1, 2:
				g.write(command.Signal{Item: id, Type: "view", Milli: 1000})
				if f := films[id]; f != nil {
					f.views++
				} else {
					g.write(command.Delete{ID: id}) // the model has no signals without an item
				}
			case 3:
				if f := films[id]; f != nil {
					f.hidden = rapid.Bool().Draw(t, "hide")
					g.write(command.HardNeg{Item: id, User: "u", Hide: f.hidden})
				}
			case 4:
				settings.Language = rapid.SampledFrom([]string{"english", "none"}).Draw(t, "language")
				settings.Fields = rapid.SampledFrom([][]entity.SearchField{nil, {{Name: "title", Weight: 2}}}).Draw(t, "fields")
				settings.Popularity = rapid.SampledFrom([]int{0, 1000, 10_000}).Draw(t, "popularity")
				schema := entity.DefaultCollection().Schema
				own := settings
				schema.Search = &own
				g.write(command.Collection{Schema: schema})
			case 5:
				g.apply()
			default:
				attrs := map[string]any{"title": words("title", 4), "plot": words("plot", 8), "genre": []any{"Drama", rapid.SampledFrom([]string{"Crime", "Drama", "War"}).Draw(t, "genre")}}
				encoded, err := json.Marshal(attrs) // sorts the keys
				if err != nil {
					t.Fatalf("%v", err)
				}
				g.write(command.Item{ID: id, Attrs: encoded})
				f := films[id]
				if f == nil {
					created++
					f = &film{id: id, number: created}
					films[id] = f
					g.write(command.HardNeg{Item: id, User: "u"}) // what users hide outlives an item
				}
				f.attrs = attrs
			}
		}
		g.index(rapid.Uint64Range(1, 5).Draw(t, "step"))
		for range 4 {
			r := query.SearchRequest{Text: words("text", 3), Limit: rapid.SampledFrom([]int{3, 100}).Draw(t, "limit"), Explain: true}
			if typo := rapid.SampledFrom([]string{"", "", "godfahter", "alein", "hea", "zzz"}).Draw(t, "typo"); typo != "" {
				r.Text = strings.TrimSpace(r.Text + " " + typo)
			}
			if r.Text == "" {
				continue
			}
			always := func(*film) bool { return true }
			sees, selects := always, always
			switch rapid.IntRange(0, 3).Draw(t, "selection") {
			case 1:
				r.User, sees = "u", func(f *film) bool { return !f.hidden }
			case 2:
				r.Filter = filter.Filter{{Attribute: "genre", Values: []string{"Crime", "War"}}}
				selects = func(f *film) bool { return f.has("genre", "Crime") || f.has("genre", "War") }
			case 3:
				r.Filter = filter.Filter{{Attribute: "genre", Values: []string{"War"}, Not: true}}
				selects = func(f *film) bool { return !f.has("genre", "War") }
			}
			got := g.search(r)
			got.Settle()
			want, matches := naive(films, settings, naiveSearch{text: r.Text, sees: sees, selects: selects})
			want = want[:min(len(want), r.Limit)]
			if !slices.Equal(ids(got), want) || got.Matches != matches {
				t.Fatalf("search for %q with %+v finds %v, %d matches, want %v, %d", r.Text, r.Filter, ids(got), got.Matches, want, matches)
			}
			for _, h := range got.Hits {
				sum := h.Explanation.Popularity
				for _, w := range h.Explanation.Words {
					sum += w.Score
				}
				if diff := sum - h.Score; diff > 1e-9 || diff < -1e-9 {
					t.Fatalf("item %s has score %v, its parts %+v add up to %v", h.ID, h.Score, h.Explanation, sum)
				}
			}
		}
		view := g.store.NewView()
		defer func() { _ = view.Close() }() // A view that has only read has nothing to report.
		if err := apply.Scrub(view, nil); err != nil {
			t.Fatalf("scrub: %v", err)
		}
	})
}
