package query

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/postings"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/text"
)

// Limits of a search.
const (
	MaxWords = 64
)

const (
	// Popularity applies to the popularText best items by text, and to the matches among the popularItems most popular items.
	popularText  = 200
	popularItems = columns.MaxPopular
)

// SearchRequest asks for the items of a collection that match a text and a filter.
type SearchRequest struct {
	Collection string `json:"Collection"`
	Text       string `json:"Text"` // at most MaxWords words; empty: all items match, and are ordered by signal score
	// Phrases are those that items must have or lack, see Parse. The words of the former are in Text too.
	Phrases   []Phrase `json:"Phrases,omitempty"`
	NoTypos   bool     `json:"NoTypos,omitempty"`   // no word is corrected
	Highlight []string `json:"Highlight,omitempty"` // attributes in which the places of matches are returned
	// Vector has 32-bit floats, like entity.Embedding; empty: none. Items are ordered by the similarity of their embeddings. If
	// there is a text too, the best items of both orders are merged.
	Vector    []byte        `json:"Vector"`
	Filter    filter.Filter `json:"Filter"`
	User      string        `json:"User"`  // items that this user hides are left out; empty: no user
	Limit     int           `json:"Limit"` // maximum number of hits; 0 or less: none
	Now       int64         `json:"Now"`   // Unix ms, for scores without a text
	Diversity Diversity     `json:"Diversity"`
	Facets    []string      `json:"Facets"` // attributes
	Explain   bool          `json:"Explain"`
	Complete  bool          `json:"Complete"` // fail with an *IndexBehindError if items are pending
	Pending   Pending       `json:"Pending"`  // of the collection, and of User
	// Common are the statistics of all shards, if the view is one of them; nil: it has all items. See Combine.
	Common *Statistics `json:"Common"`
	// In a shard, Alike are words by which items are found instead of a text, and Without are items to leave out.
	Alike   []AlikeWord `json:"Alike"`
	Without []string    `json:"Without"`
	Unseen  bool        `json:"Unseen,omitempty"` // also leave out the items that User has interacted with

	// Sort replaces the order by scores. With a text, only the items that Matches counts are hits. Not with Vector or Diversity.
	Sort Sort `json:"Sort,omitempty"`
	// AllWords admits only the items that contain every word, also to the list by Vector.
	AllWords bool `json:"AllWords,omitempty"`
	// Stepwise makes the matches the items with the most words if none has all, and not those with any. It needs ident.CapLasting in a shard.
	Stepwise bool `json:"Stepwise,omitempty"`
	// ByVector makes a shard return the list by Vector alone. The text then only serves AllWords.
	ByVector bool `json:"ByVector,omitempty"`
	// Depth is the length of the list by Vector, and of the list by text that is merged with it; 0: see ListDepth.
	Depth int `json:"Depth,omitempty"`
	// Bounds are attributes whose lowest and highest numbers among the matches are returned.
	Bounds     []string `json:"Bounds,omitempty"`
	FacetLimit int      `json:"-"`                   // values of each facet; 0: api.DefaultFacetLimit
	AllPlaces  bool     `json:"AllPlaces,omitempty"` // highlights are not cut at api.MaxHighlights

	// Shown are the items of earlier pages. They are no hits, and count for everything else. It needs ident.CapLasting in a shard.
	Shown Shown `json:"Shown,omitzero"`

	Scope Scope `json:"-"` // a shard gets it once for all queries

	// Skip is the number of first hits that the caller discards. They count towards Limit, and may be empty. Not with Diversity.
	Skip int `json:"-"`
}

// ListDepth returns Depth or its default.
func (r *SearchRequest) ListDepth() int { return cmp.Or(r.Depth, max(FusedItems, r.Limit)) }

// Truncated names the parts of a result that a limit has cut, in order and each once. See api.SearchAnswer.Truncated.
type Truncated []string

// Add adds parts.
func (t *Truncated) Add(parts ...string) {
	for _, part := range parts {
		if at, known := slices.BinarySearch(*t, part); !known {
			*t = slices.Insert(slices.Clip(*t), at, part)
		}
	}
}

// SearchResult is the result of SearchOf.
type SearchResult struct {
	Hits []Hit `json:"Hits"`
	// Matches is the number of items that contain all words or, if there is none, the most; -1: not known, because a
	// member without ident.CapFinding has searched a shard with a range. With a vector, it is the length of the list.
	Matches int `json:"Matches"`
	// Partial is the number of items with fewer words that the list has besides the Matches.
	Partial int        `json:"Partial,omitempty"`
	Words   int        `json:"-"` // of the text
	Relaxed Relaxation `json:"Relaxed,omitzero"`
	// Full reports that Matches counts the items that contain all words.
	Full bool `json:"Full"`
	// Exhausted reports that there are fewer hits than Limit because the scan for diverse items reached its bound,
	// although there may be more.
	Exhausted   bool         `json:"Exhausted"`
	Passed      bool         `json:"-"` // Diversity has left out an item
	Corrections []Correction `json:"Corrections"`
	Facets      []Facet      `json:"Facets"` // in the order of the request
	// Bounds lacks the attributes in which no match has a number.
	Bounds    map[string]api.Bounds `json:"Bounds,omitempty"`
	Truncated Truncated             `json:"Truncated,omitempty"`
	// Unindexed is about how many items are not indexed yet, or with former settings.
	Unindexed uint64 `json:"Unindexed"`
}

// Hit is an item that was found.
type Hit struct {
	Ranked
	Explanation *TextExplanation `json:"Explanation"` // nil: not requested, or there is no text
	// Highlights has the places of matches by attribute; nil: not requested, or there are none.
	Highlights map[string][]api.Highlight `json:"Highlights,omitempty"`
	MorePlaces bool                       `json:"MorePlaces,omitempty"` // Highlights is cut
	// Order ranks hits of shards that have equal scores, the highest first. See orderMeter.
	Order uint8 `json:"Order,omitempty"`
	// In a search by text, Full reports that the item contains all words.
	Full bool `json:"Full"`
	// Words is how many it contains, in a stepwise search with a Sort.
	Words int `json:"Words,omitempty"`
	// Trend explains the score in the order Trending; nil: not requested.
	Trend *entity.Trend `json:"Trend,omitempty"`
}

// TextExplanation has the parts of a score, which add up to it.
type TextExplanation struct {
	Words      []WordScore `json:"Words"` // in the order of the text, without words that the item does not contain
	Popularity float64     `json:"Popularity"`
	// Text and Vector are the item's ranks, from 1, in the orders from which the result is merged; 0: it is not in this one.
	// Then the score follows from them, and the parts above add up to the score of the text.
	Text   int `json:"Text"`
	Vector int `json:"Vector"`
}

// WordScore is what a word of the text adds to a score.
type WordScore struct {
	Word  string  `json:"Word"` // as in the text
	Term  string  `json:"Term"` // the word of the item that matches
	Typos int     `json:"Typos"`
	Score float64 `json:"Score"`
}

// Correction has the words that were found instead of a word that no item contains, the most similar ones first.
type Correction struct {
	Word  string   `json:"Word"`
	Terms []string `json:"Terms"`
	Since []uint64 `json:"Since"` // for each of Terms, the entry that created the first item with it
}

// Facet counts the values of an attribute among all matches, the most frequent ones first.
type Facet struct {
	Attribute string       `json:"Attribute"`
	Values    []FacetValue `json:"Values"`
}

// FacetValue is a value and the number of matches that have it.
type FacetValue struct {
	Value string `json:"Value"` // without quotes
	Count int    `json:"Count"`
}

// TooManyWordsError refuses a text.
type TooManyWordsError struct{ Words int }

func (e *TooManyWordsError) Error() string {
	return fmt.Sprintf("it has %d words, limit %d", e.Words, MaxWords)
}

// Problem implements api.ClientError.
func (e *TooManyWordsError) Problem() *api.Problem {
	return api.BadField("q", "%v", e).Exceeds(float64(e.Words), MaxWords, "words")
}

// IndexBehindError reports that items are not indexed yet.
type IndexBehindError struct{ Unindexed uint64 }

func (e *IndexBehindError) Error() string {
	return fmt.Sprintf("about %d items are not indexed yet", e.Unindexed)
}

// Problem implements api.ClientError.
func (e *IndexBehindError) Problem() *api.Problem {
	return api.NewProblem(api.CodeIndexBehind, e.Error()).Exceeds(float64(e.Unindexed), 0, "items")
}

// SearchOf returns the items of c in a view that match a text and a filter, and that the user does not hide. Items that contain
// all words precede the others; otherwise they are ordered by score, by the order of their words, and by age. Errors:
// *TooManyWordsError, *api.Problem, *IndexBehindError, or those of the store.
func SearchOf(view *state.View, c entity.Collection, r SearchRequest) (out SearchResult, err error) {
	s := search{view: view, c: &c, table: columns.Open(view, &c), r: r, analyzer: c.Analyzer()}
	defer s.table.Close(&err)
	if n := len(r.Vector) / entity.FloatBytes; n > 0 && c.Dimension > 0 && n != c.Dimension {
		return SearchResult{}, &DimensionError{Collection: c.Name, Have: n, Want: c.Dimension}
	}
	if err := s.readIndex(); err != nil {
		return SearchResult{}, err
	}
	if behind := s.index.Unindexed(); behind > 0 && r.Complete {
		return SearchResult{}, &IndexBehindError{behind}
	}
	out, err = s.run()
	if err == nil {
		err = s.scoreTrends(out.Hits)
	}
	if err == nil {
		err = s.highlight(out.Hits)
	}
	if err != nil {
		return SearchResult{}, fmt.Errorf("search collection %q: %w", c.Name, err)
	}
	out.Unindexed, out.Words = s.index.Unindexed(), len(s.words)
	out.Truncated.Add(s.truncated...)
	return out, nil
}

// readIndex reads how much is indexed.
func (s *search) readIndex() (err error) {
	s.index = s.table.Index()
	s.allPostings, err = postings.NewCached(s.view, s.c.ID)
	s.postings = s.allPostings
	s.counted = text.Stats{Items: uint64(s.index.Items), Length: s.index.Length}
	if err == nil {
		err = s.confine()
	}
	if err != nil {
		return fmt.Errorf("read the index of collection %q: %w", s.c.Name, err)
	}
	return nil
}

func (s *search) stats() text.Stats {
	if s.r.Common != nil {
		return s.r.Common.Stats
	}
	return s.counted
}

// search is the state of one call of SearchOf.
type search struct {
	view     *state.View
	c        *entity.Collection
	r        SearchRequest
	index    entity.Index
	table    *columns.Columns // It has the sets below.
	analyzer *text.Analyzer
	counted  text.Stats // of the items in this store

	allPostings *postings.Cached
	postings    *postings.Cached // of the items in visible
	visible     text.Set         // the items whose terms the scope shows; nil: all

	truncated Truncated
	quoted    map[string]bool      // the words of phrases
	synonyms  map[int][]string     // by the number of a word; nil: not looked up yet
	joined    map[string]text.Head // of synonyms with several terms, and of identifiers

	words   []queryWord
	only    text.Set // the items that the filter selects; nil: all
	without text.Set // the items that the filter excludes, or that the user hides; nil: none
	sums    *text.Sums
	merged  map[uint32]fused[candidate] // by number; nil: the order is that of the text

	undecided filter.Filter // the conditions that only and without do not reflect yet
	unlisted  int           // matches that are not in the sums, see shortlist
	moment    entity.Moment // of the order Trending

	scratch []analysed // for written, which reads a text once for each word of each hit
}

func (s *search) truncate(part string) { s.truncated.Add(part) }

// queryWord is a word of the text, with the terms that match it.
type queryWord struct {
	word     string
	code     string // the part of the text between spaces that has the word, if that is a code
	spacings []spacing
	terms    []match
}

// match is a term that matches a word.
type match struct {
	term  string // of an Analyzer
	typos int
	begun bool         // it has begunTypoWeight
	adds  *[256]uint32 // to the sum of an item, by the weight of its posting
}

func (s *search) run() (out SearchResult, err error) {
	if err := s.filterPosted(); err != nil {
		return out, err
	}
	if err := s.hide(); err != nil {
		return out, err
	}
	if err := s.split(); err != nil {
		return out, err
	}
	if byTextAlone := len(s.words) > 0 && len(s.r.Vector)+len(s.r.Alike) == 0; !byTextAlone {
		s.filterColumns()
	}
	if err := s.keepPhrases(); err != nil {
		return out, err
	}
	if s.onlySymbols() {
		s.only = s.table.NewSet()
	}
	if len(s.r.Alike) > 0 {
		return s.byAlike()
	}
	if len(s.words) == 0 && len(s.r.Vector) > 0 {
		return s.byVector()
	}
	if len(s.words) == 0 && len(s.r.Sort) > 0 {
		return s.bySort()
	}
	if len(s.words) == 0 {
		return s.byScore()
	}
	s.dropDeleted()
	s.sums = text.NewSums(s.index.Next)
	defer s.sums.Release()
	for i := range slices.Backward(s.words) { // the last word usually has several terms, which is cheaper while all sums are 0
		if err := s.match(i); err != nil {
			return out, err
		}
	}
	for _, w := range s.words {
		if len(w.terms) > 0 && w.terms[0].typos > 0 {
			correction, err := s.correction(w)
			if err != nil {
				return out, err
			}
			out.Corrections = append(out.Corrections, correction)
		}
	}
	if len(s.undecided) > 0 { // Only the blocks that have matches are read.
		s.narrow(s.matches(1), false)
		s.filterColumns()
	}
	if s.only != nil || s.without != nil {
		s.sums.Keep(s.selects)
	}
	if s.r.AllWords && len(s.words) > 1 {
		s.sums.Keep(s.matches(len(s.words)).Has)
	}
	if s.r.AllWords && len(s.r.Vector) > 0 {
		s.narrow(s.matches(len(s.words)), false)
	}
	switch {
	case s.r.ByVector:
		return s.byVector()
	case len(s.r.Sort) > 0:
		return s.sortMatches(out)
	case len(s.r.Vector) > 0:
		return s.byBoth(out)
	}
	candidates, all, some, err := s.best(s.needed())
	if err != nil {
		return out, err
	}

	var items text.Set
	if all > 0 {
		s.complete(&out, all)
	} else if items, err = s.relax(&out); err != nil {
		return out, err
	}
	out.Partial = some - out.Matches
	if len(s.r.Facets)+len(s.r.Bounds) > 0 {
		if items == nil {
			items = s.matches(len(s.words))
		}
		if err := s.describe(&out, items); err != nil {
			return out, err
		}
	}
	return out, s.hits(&out, candidates, some)
}

// split finds the words of the text. Error: *TooManyWordsError.
func (s *search) split() error {
	words := 0
	for field := range strings.FieldsSeq(s.r.Text) {
		code := ""
		if isCode(field) {
			code = field
		}
		rest := field
		for word, term := range s.analyzer.Terms(field) {
			if words++; words <= MaxWords {
				before := field[:len(field)-len(rest)+max(strings.Index(rest, word), 0)]
				_, rest, _ = strings.Cut(rest, word)
				s.words = append(s.words, queryWord{word: word, code: code, spacings: s.spacings(before, word, rest), terms: []match{{term: term}}})
			}
		}
	}
	if words > MaxWords {
		return &TooManyWordsError{words}
	}
	return nil
}

// match finds the terms for word number i, and adds their scores to the sums.
func (s *search) match(i int) error {
	terms, err := s.terms(i)
	if err != nil {
		return err
	}
	w := &s.words[i]
	terms = s.permitted(w.word, terms)
	w.terms = make([]match, 0, len(terms))

	// All terms are as rare as the most frequent one: otherwise "warlock" would precede "war". But a correction does not make a
	// rare word common.
	var items, uncorrected uint32
	for _, t := range terms {
		items = max(items, t.Items)
		if t.Typos == 0 {
			uncorrected = items
		}
	}

	var adds *[256]uint32
	for i := range terms {
		t := &terms[i]
		if i == 0 || t.Weight != terms[i-1].Weight {
			frequency := items
			if t.Typos == 0 {
				frequency = uncorrected
			}
			adds = s.stats().Adds(uint64(frequency), t.Weight, text.OneWord)
		}
		w.terms = append(w.terms, match{term: t.Term, typos: t.Typos, begun: t.Weight == begunTypoWeight, adds: adds})
	}
	return s.addWord(w, terms)
}

// addPostings adds the scores of the terms of w to the sums of all items that have them.
func (s *search) addPostings(w *queryWord, terms []DictionaryTerm) error {
	// A filter is cheaper to test than a sum to add. With few matches, only their blocks need to be read, after all words.
	if postingsOf(terms) > 2*int(s.table.Blocks()) {
		s.filterColumns()
	}

	word, add := s.sums, s.sums.Add
	if len(terms) > 1 { // an item that has several gets the best score of one
		if s.sums.Len() > 0 {
			word = text.NewSums(s.index.Next)
			defer word.Release()
		}
		add = word.Raise
	}
	word.Restrict(s.only)
	var key []byte
	for i, m := range w.terms {
		key = text.AppendWordTerm(key[:0], m.term)
		if err := s.postings.Each(key, terms[i].head, func(b []byte) error { return add(b, m.adds) }); err != nil {
			return fmt.Errorf("postings of %q: %w", m.term, err)
		}
	}
	if word != s.sums {
		s.sums.AddSums(word)
	}
	return nil
}

// postingsOf returns how many postings the terms have together.
func postingsOf(terms []DictionaryTerm) (postings int) {
	for i := range terms {
		postings += int(terms[i].Items)
	}
	return postings
}

// candidate is an item that may be among the hits.
type candidate struct {
	number uint32
	all    bool  // it contains all words
	order  uint8 // see orderMeter; 0 also if it was not measured
	text   uint32
	score  uint64 // with popularity
}

// makeCandidate returns an item with its sum for a text of so many words.
func makeCandidate(number, sum uint32, words int) candidate {
	score := sum % text.OneWord
	return candidate{number: number, all: wordsIn(sum) >= words, text: score, score: uint64(score)}
}

// compare orders candidates: those with all words first, then by falling score, then by rising number.
func (c candidate) compare(o candidate) int {
	if c.all != o.all {
		if c.all {
			return -1
		}
		return 1
	}
	if c.score != o.score {
		return cmp.Compare(o.score, c.score)
	}
	return cmp.Compare(c.number, o.number)
}

// examined returns how many candidates may be read to find the hits.
func (s *search) examined() int {
	if s.r.Diversity != (Diversity{}) {
		return diversityScan * s.r.Limit
	}
	return s.r.Limit
}

// needed returns how many of the best candidates are needed to find the hits.
func (s *search) needed() int {
	if s.r.Limit <= 0 {
		return 0
	}
	return s.examined() + s.r.Shown.Len()
}

// best returns the best items of the sums, in order: at least so many places, if there are enough. all and some count the items
// that contain all words, and any.
func (s *search) best(places int) (candidates []candidate, all, some int, err error) {
	places = max(places, 0)
	for _, n := range []int{places + 1, places + maxTied} { // more are needed only if a tie crosses the last place
		var numbers []uint32
		numbers, all = s.sums.Best(len(s.words), max(n, popularText))
		candidates = make([]candidate, len(numbers))
		for i, number := range numbers {
			candidates[i] = makeCandidate(number, s.sums.Get(number), len(s.words))
		}
		candidates = s.popular(candidates, n)
		if places == 0 || len(candidates) <= places || !s.tied(candidates[places-1], candidates[places]) {
			break
		}
	}
	return candidates, all + s.unlisted, s.sums.Len() + s.unlisted, s.breakTies(candidates, places)
}

// hits reads the documents of the best candidates. some is the number of items that match.
func (s *search) hits(out *SearchResult, candidates []candidate, some int) error {
	most := s.examined()
	shares := s.r.Diversity.shares()
	examined := 0
	for _, c := range candidates {
		if len(out.Hits) >= s.r.Limit || examined == most {
			break
		}
		id := s.table.ID(c.number)
		if id == "" {
			continue // deleted, and pending
		}
		if s.r.Shown.Has(id) {
			some--
			continue
		}
		examined++
		if len(out.Hits) < s.r.Skip {
			out.Hits = append(out.Hits, Hit{})
			continue
		}
		hit := Hit{Ranked: Ranked{ID: id, Score: float64(c.score) / text.ScoreUnit}}
		doc, ok, err := document(s.view, s.c.ID, hit.ID)
		if err == nil && !ok {
			err = fmt.Errorf("number of an item %q that is not there", hit.ID)
		}
		if err != nil {
			return err
		}
		if !shares.take(doc.Attrs) {
			out.Passed = true
			continue
		}
		if err := hold(s.view, doc.Attrs); err != nil {
			return err
		}
		hit.Version, hit.Attrs, hit.Full, hit.Created = doc.Version, doc.Attrs, c.all, doc.Created
		hit.Order = c.order
		if s.r.Explain {
			if hit.Explanation, err = s.explain(c, doc.Attrs); err != nil {
				return err
			}
		}
		if m, ok := s.merged[c.number]; ok {
			hit.Score = m.score()
			if hit.Explanation != nil {
				hit.Explanation.Text, hit.Explanation.Vector = m.ranks.Text, m.ranks.Vector
			}
		}
		out.Hits = append(out.Hits, hit)
	}
	out.Exhausted = len(out.Hits) < s.r.Limit && examined == most && some > examined
	return nil
}
