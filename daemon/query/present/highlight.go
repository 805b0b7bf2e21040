package present

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
)

// PlaceBytes is the size of an api.Highlight.
const PlaceBytes = 40

// highlighter locates a query's matches in the text of items.
type highlighter struct {
	corpus *corpus.Corpus
	lexer  interpret.Lexer
	paths  []string
	most   int // maximum highlights per attribute

	// These hold the query words that each term matches.
	terms      map[string]wordSet
	forms      map[string]wordSet // surface forms and joined words
	characters map[string]wordSet // single-character terms in scripts without spaces
	words      wordSet            // all query words, without repetitions
	keyWords   wordSet            // those that are not stop words

	// phrases holds the words of each quoted phrase, and those of the whole query, in order.
	phrases [][]wordSet

	// skips marks the lower-case ASCII letters that no word with one of the terms can begin with.
	skips [utf8.RuneSelf]bool

	tokens []interpret.Token // scratch
}

// place is the byte range of a match, with the query words that it matches.
type place struct {
	start, end int
	words      wordSet
}

// newHighlighter returns nil if there is nothing to highlight or to excerpt.
func newHighlighter(c *corpus.Corpus, q *interpret.Query, details Details) *highlighter {
	if len(q.Words) == 0 {
		details.Highlight = nil
	}
	if len(details.Highlight)+len(details.Snippets) == 0 {
		return nil
	}

	h := &highlighter{
		corpus: c, lexer: interpret.NewLexer(c.Schema, c.Analyzer()), paths: details.Highlight, most: api.MaxHighlights,
		terms: map[string]wordSet{}, forms: map[string]wordSet{}, characters: map[string]wordSet{},
	}
	if details.AllPlaces {
		h.most = math.MaxInt
	}
	bits := make([]wordSet, len(q.Words))
	for i, w := range q.Words {
		bits[i] = 1 << slices.IndexFunc(q.Words, func(other interpret.Word) bool { return other.Stem == w.Stem })
		h.expect(w, bits[i])
	}
	for from, to := range q.Sequences() {
		h.phrases = append(h.phrases, bits[from:to])
	}
	h.findSkips()
	return h
}

// findSkips fills h.skips. Stemming is most of the cost of highlighting, and few stemmers change a word's first letter.
func (h *highlighter) findSkips() {
	if h.corpus.Schema.Analysis < text.Version2 || !h.corpus.Analyzer().KeepsInitials() {
		return
	}

	for letter := 'a'; letter <= 'z'; letter++ {
		h.skips[letter] = true
	}
	for term := range h.terms {
		if term != "" && term[0] < utf8.RuneSelf {
			h.skips[term[0]] = false
		}
	}
}

// maySkip reports whether word is certain to have none of the terms.
func (h *highlighter) maySkip(word string) bool {
	const lowerCaseBit = 0x20
	return word[0] < utf8.RuneSelf && h.skips[word[0]|lowerCaseBit]
}

// isCharacter reports whether a word or a term is one character of a script without spaces.
func (h *highlighter) isCharacter(word string) bool {
	return h.corpus.Schema.Analysis >= text.Version2 && text.Unspaced(word) && utf8.RuneCountInString(word) == 1
}

// expect records the terms that match w. bit identifies w among the query words.
func (h *highlighter) expect(w interpret.Word, bit wordSet) {
	h.words |= bit
	if !w.Small {
		h.keyWords |= bit
	}

	own := ""
	if h.isCharacter(w.Typed) {
		own = h.corpus.Analyzer().Term(w.Typed)
		h.characters[own] |= bit
	}

	if own == "" { // The word may still be indexed under a previous language.
		h.terms[w.Stem] |= bit
	}
	for _, m := range w.Matches {
		if m.Spelled || m.IsTitle() {
			continue
		}
		if written, isForm := m.Form(); isForm {
			h.forms[written] |= bit
			continue
		}
		for _, term := range m.Parts() {
			switch {
			case utf8.RuneCountInString(own) == 1 && strings.HasPrefix(term, own):
				// The term is a bigram whose second character is not in the query.
			case h.isCharacter(term): // a synonym
				h.characters[term] |= bit
			default:
				h.terms[term] |= bit
			}
		}
	}
}

// mark adds highlights to hit.
func (h *highlighter) mark(hit *Hit) error {
	for _, path := range h.pathsIn(hit.Attrs) {
		if err := h.corpus.View.Err(); err != nil {
			return err
		}
		all := h.placesAt(hit.Attrs, path)
		if len(all) == 0 {
			continue
		}

		if len(all) > h.most {
			all, hit.MorePlaces = slices.Clone(all[:h.most]), true
		}
		if hit.Highlights == nil {
			hit.Highlights = map[string][]api.Highlight{}
		}
		hit.Highlights[path] = all
		if err := h.corpus.View.Turn().Hold(PlaceBytes * cap(all)); err != nil {
			return err
		}
	}
	return nil
}

// pathsIn returns the paths to highlight in an item, with api.AllAttributes replaced by the item's searched strings.
func (h *highlighter) pathsIn(attrs []byte) []string {
	if !slices.Contains(h.paths, api.AllAttributes) {
		return h.paths
	}

	fields := h.corpus.Schema.Searched().Fields
	paths := slices.DeleteFunc(appendStringPaths(nil, "", attrs), func(path string) bool {
		covers := func(f entity.SearchField) bool { return path == f.Name || strings.HasPrefix(path, f.Name+".") }
		return len(fields) > 0 && !slices.ContainsFunc(fields, covers)
	})
	for _, path := range h.paths {
		if path != api.AllAttributes {
			paths = append(paths, path)
		}
	}

	slices.Sort(paths)
	return slices.Compact(paths)
}

// placesAt returns the highlights in the strings at path. It skips further strings once it has more than
// h.most.
func (h *highlighter) placesAt(attrs []byte, path string) (all []api.Highlight) {
	for element, v := range elementsAt(attrs, path) {
		if part, isText, _ := entity.Value(v); isText && len(all) <= h.most {
			stored := entity.Unescaped(part)
			visible, origins := h.corpus.Schema.Shown(path, stored)
			matches := h.placesIn(visible)
			places := make([][2]int, 0, len(matches))
			for _, p := range matches {
				places = append(places, origins.Of(p.start, p.end)...)
			}
			all = appendHighlights(all, stored, element, places)
		}
	}
	return all
}

// placesIn returns the matches in value, unordered.
func (h *highlighter) placesIn(value string) (all []place) {
	if h.words == 0 {
		return nil
	}
	add := func(start, end int, words wordSet) {
		if words != 0 {
			all = append(all, place{start, end, words})
		}
	}

	analyzer := h.corpus.Analyzer()
	var starts []int // word offsets so far, if there are forms
	var folded []string
	for start, end := range text.Places(value) {
		word := value[start:end]
		h.tokens = h.tokens[:0]
		if !h.maySkip(word) {
			h.tokens = h.lexer.Append(h.tokens, word)
		}
		for _, t := range h.tokens {
			add(start, end, h.terms[t.Term]|h.terms[t.Variant])
		}
		for from, to := range analyzer.Pairs(word) {
			pair := word[from:to]
			add(start+from, start+to, h.terms[analyzer.Term(pair)]|h.forms[analyzer.Fold(pair)])
		}
		if len(h.forms) == 0 {
			continue
		}

		starts, folded = append(starts, start), append(folded, analyzer.Fold(word))
		joined := ""
		for i := len(folded) - 1; i >= max(0, len(folded)-text.MaxJoined); i-- {
			joined = folded[i] + joined
			add(starts[i], end, h.forms[joined])
		}
	}

	for term, words := range h.characters {
		for _, found := range analyzer.Find(value, term) {
			add(found[0], found[1], words)
		}
	}
	return all
}

// appendHighlights appends the byte ranges in places as sorted highlights, merging any that overlap.
func appendHighlights(all []api.Highlight, value string, element int, places [][2]int) []api.Highlight {
	at, units := 0, 0
	unitsTo := func(end int) int {
		for _, r := range value[at:end] {
			units += utf16.RuneLen(r)
		}
		at = end
		return units
	}
	slices.SortFunc(places, func(a, b [2]int) int { return cmp.Compare(a[0], b[0]) })
	all = slices.Grow(all, len(places)) // A long text can have thousands of matches.
	for _, p := range places {
		if p[1] <= at {
			continue
		}
		if p[0] >= at {
			all = append(all, api.Highlight{Element: element, Start: unitsTo(p[0]), ByteStart: p[0]})
		}
		last := &all[len(all)-1]
		last.End, last.ByteEnd = unitsTo(p[1]), p[1]
	}
	return all
}
