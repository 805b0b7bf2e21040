package interpret

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/text"
)

// The weights of the kinds of matches, in text.Full.
const (
	// synonymWeight is below the word itself, and above a word that begins with it.
	synonymWeight = 900
	// joinedWeight is that of a word that is joined in the item and divided in the text, or the reverse.
	joinedWeight = 900
	beginsWeight = 800
	// dividedWeight is that of an item that has both halves of an unknown word, wherever they are.
	dividedWeight = 500
	// plainWeight is that of an identifier that may as well be meant as a word or a year.
	plainWeight = 500

	oneTypoWeight = 600
	// These single errors are less likely: in the first letter, together with another ending, and in the beginning of a longer word.
	firstLetterWeight = 450
	stemTypoWeight    = 400
	begunTypoWeight   = 350
	twoTyposWeight    = 300
)

// Bounds on the terms of one word.
const (
	// completionScan is how many terms of the dictionary are read to complete a word, among stems and among forms. All of them are used,
	// or a rare word would vanish.
	completionScan = 1_000
	completions    = 2 * completionScan
	unlimited      = math.MaxInt

	// MaxCorrections bounds the corrections of a whole word, and begunCorrections those of a beginning.
	MaxCorrections   = 20
	begunCorrections = 50

	// A word that at most doubtfulItems have may be mistyped in these too. A correction counts if likelierFactor times as many have it.
	doubtfulItems  = 3
	likelierFactor = 20
	// A beginning that at most guessedItems have, which is a page, may be the mistyped one of other words. See Term.Guess.
	guessedItems = 20
)

const (
	// termSeparator joins several terms to one Term, which the items with all of them have. No term of an Analyzer contains it.
	termSeparator = " "
	// identifierMark begins the Term of an identifier. No term of an Analyzer begins with it.
	identifierMark = "#"
)

// Term is a term of the dictionary that matches a word of a text. Members exchange it as JSON, so the names of its fields never change.
type Term struct {
	Term   string `json:"Term"` // of an Analyzer
	Typos  int    `json:"Typos"`
	Weight uint64 `json:"Weight"` // in text.Full: of the term itself, text.Full
	Items  uint32 `json:"Items"`  // that have the term
	// Rival marks the kinds of corrections that may be searched although a few items have the word. A shard that lacks the word also
	// reports other kinds.
	Rival bool `json:"Rival,omitempty"`
	// Guess marks a correction of an unfinished word that begins some words as it is. Its items follow the matches as partial ones, so
	// a user who has mistyped finds the item, and one who has not gets the right count. Among candidates, it marks those that may be one.
	Guess bool `json:"Guess,omitempty"`
	// Spelled marks a term that only raises the score of some of the items that have another term of the word.
	Spelled bool `json:"Spelled,omitempty"`
	// Anticipated marks a term that matches once the last word of the text is finished. It needs Input.Refined.
	Anticipated bool `json:"Anticipated,omitempty"`

	head text.Head // in this store
}

// termBytes is the size of a Term.
const termBytes = 96

// found returns the Term for what the index has of a term.
func found(term string, head text.Head, weight uint64) Term {
	return Term{Term: term, Weight: weight, Items: head.Items, head: head}
}

// IsWholeCorrection reports whether t is a correction that is one term of the index.
func (t *Term) IsWholeCorrection() bool { return t.Typos > 0 && t.Weight != dividedWeight }

// CompletesCorrection reports whether t is a longer word that a correction begins.
func (t *Term) CompletesCorrection() bool { return t.Weight == begunTypoWeight }

// IsIdentifier reports whether t stands for the items with an id, an SKU or a title.
func (t *Term) IsIdentifier() bool { return strings.HasPrefix(t.Term, identifierMark) || t.IsTitle() }

// IsTitle reports whether t stands for the items whose title is the whole input.
func (t *Term) IsTitle() bool { return t.Term == sameTitle || t.Term == similarTitle }

// Scored returns the term by whose weight an item is scored. It is t.Term, or the first of several.
func (t *Term) Scored() string { return firstTerm(t.Term) }

func firstTerm(term string) string {
	if isForm(term) || strings.HasPrefix(term, identifierMark) {
		return term
	}
	first, _, _ := strings.Cut(term, termSeparator)
	return first
}

func isForm(term string) bool {
	_, ok := text.ParseForm([]byte(term))
	return ok
}

// isIndexed reports whether the index has postings for t itself. Those of the others are derived for each search.
func (t *Term) isIndexed() bool { return !t.IsIdentifier() && t.Scored() == t.Term }

// compare orders terms that match a word: those with fewer typos first, then the word's own term, then those of more items.
func (t Term) compare(o Term) int {
	if order := cmp.Or(cmp.Compare(t.Typos, o.Typos), cmp.Compare(o.Weight, t.Weight), cmp.Compare(o.Items, t.Items)); order != 0 {
		return order
	}
	return strings.Compare(t.Term, o.Term)
}

func hasTerm(terms []Term, term string) bool {
	return slices.ContainsFunc(terms, func(t Term) bool { return t.Term == term })
}

// itemsOf returns how many postings terms have together, without those that only say how an item writes the word.
func itemsOf(terms []Term) (postings int) {
	for i := range terms {
		if t := &terms[i]; !t.Spelled && !t.IsTitle() {
			postings += int(t.Items)
		}
	}
	return postings
}

// Choose returns the terms that all shards search for a word, given the Candidates of each in one slice, which it changes. It also
// returns what a limit has cut.
func Choose(candidates []Term) (terms []Term, truncated []string) {
	own, anticipated := cutAnticipated(candidates)
	return choose(append(addUp(own), addUp(anticipated)...))
}

// addUp returns each of the terms of several shards once, with the sum of their items. It changes the slice.
func addUp(candidates []Term) []Term {
	slices.SortFunc(candidates, func(x, y Term) int { return cmp.Or(cmp.Compare(x.Term, y.Term), x.compare(y)) })
	distinct := candidates[:0]
	for _, t := range candidates {
		if last := len(distinct) - 1; last >= 0 && distinct[last].Term == t.Term {
			distinct[last].Items += t.Items
		} else {
			distinct = append(distinct, t)
		}
	}
	return distinct
}

// choose returns those of the terms that match a word which are searched. The anticipated ones come last.
func choose(all []Term) (terms []Term, truncated []string) {
	own, anticipated := cutAnticipated(all)
	terms, truncated = chooseOwn(own)
	anticipated, cut := chooseAnticipated(terms, anticipated)
	return append(terms, anticipated...), append(truncated, cut...)
}

// chooseOwn is choose for the terms that are not anticipated. It returns the word's own term, the most frequent ones that begin
// with it, and corrections that are far more frequent. If there are only corrections, it returns those with the likeliest kind of
// typo, and the words that these begin.
func chooseOwn(all []Term) (terms []Term, truncated []string) {
	slices.SortFunc(all, Term.compare)
	first := func(terms []Term, most int, what string) []Term {
		if len(terms) > most {
			truncated = append(truncated, what)
		}
		return terms[:min(len(terms), most)]
	}

	corrected := slices.IndexFunc(all, func(t Term) bool { return t.Typos > 0 })
	if corrected < 0 {
		terms = first(all, completions+1, api.TruncatedCompletions)
		return terms, truncated
	}
	exact, others := all[:corrected], all[corrected:]
	whole, begun := likeliest(besides(exact, others))
	terms = slices.Concat(first(exact, completions+1, api.TruncatedCompletions), first(whole, MaxCorrections, api.TruncatedCorrections),
		first(begun, begunCorrections, api.TruncatedCorrections))
	return terms, truncated
}

// besides returns those of some corrections that are searched together with the terms of the word itself. It changes the slice.
func besides(exact, corrections []Term) []Term {
	items, kept := itemsOf(exact), corrections[:0]
	for _, t := range corrections {
		isLikelier := t.Rival && items <= doubtfulItems && int(t.Items) >= likelierFactor*items
		if items == 0 || isLikelier {
			t.Guess = false
			kept = append(kept, t)
		} else if t.Guess && mayBeMistyped(exact) {
			kept = append(kept, t)
		}
	}
	return kept
}

// mayBeMistyped reports whether a word with these terms is only the beginning of other words, and those do not fill a page.
func mayBeMistyped(exact []Term) bool {
	return itemsOf(exact) <= guessedItems && !slices.ContainsFunc(exact, func(t Term) bool { return t.Weight != beginsWeight })
}

// likeliest returns the corrections of the likeliest kind, and the longer words that corrections begin. Each shard has stopped at its
// own likeliest kind, so there may be others.
func likeliest(corrections []Term) (whole, begun []Term) {
	var highest uint64
	for _, t := range corrections {
		if t.Weight != dividedWeight {
			highest = max(highest, t.Weight)
		}
		if t.CompletesCorrection() {
			begun = append(begun, t)
		} else if t.Weight == highest || t.Weight == dividedWeight {
			whole = append(whole, t)
		}
	}
	return whole, begun
}
