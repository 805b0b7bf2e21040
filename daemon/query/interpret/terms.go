package interpret

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// Weights for each kind of match, relative to text.Full.
const (
	// synonymWeight ranks a synonym below an exact match and above a prefix match.
	synonymWeight = 900
	// joinedWeight applies to a word that is joined in the item and split in the query, or vice versa.
	joinedWeight = 900
	beginsWeight = 800
	// dividedWeight applies when an item contains both halves of an unknown word, in any position.
	dividedWeight = 500
	// plainWeight applies to an identifier that could equally be an ordinary word or a year.
	plainWeight = 500

	oneTypoWeight = 600
	// These single typos are less likely: in the first letter, combined with a different suffix, and in a
	// prefix.
	firstLetterWeight = 450
	stemTypoWeight    = 400
	begunTypoWeight   = 350
	twoTyposWeight    = 300
	// synonymTypoWeight applies to the synonyms of a correction. Like a divided word, they may be compound terms, and are
	// searched in addition to the likeliest corrections.
	synonymTypoWeight = dividedWeight
)

// Bounds on the terms of one word.
const (
	// completionScan is the number of stems, and also of forms, that are read to complete a word. All of them
	// are used, so that rare words are not lost.
	completionScan = 1_000
	completions    = 2 * completionScan
	unlimited      = math.MaxInt

	// MaxCorrections limits the corrections for a whole word, and begunCorrections limits them for a prefix.
	MaxCorrections   = 20
	begunCorrections = 50

	// A word found in at most doubtfulItems items may be a typo in those items too. A correction is used if
	// it is likelierFactor times as frequent.
	doubtfulItems  = 3
	likelierFactor = 20
	// A prefix that matches at most guessedItems items, or one page, may be a mistyped prefix of other words.
	// See Term.Guess.
	guessedItems = 20
)

const (
	// termSeparator joins terms into a compound Term, which matches items that contain all of them. No
	// analyzer term contains it.
	termSeparator = " "
	// identifierMark is the prefix of an identifier's Term. No analyzer term starts with it.
	identifierMark = "#"
)

// Term is a dictionary term that matches a query word. Members exchange it as JSON, so its field names must
// not change.
type Term struct {
	Term   string `json:"Term"` // as produced by an Analyzer
	Typos  int    `json:"Typos"`
	Weight uint64 `json:"Weight"` // text.Full for the word's own term
	Items  uint32 `json:"Items"`  // document frequency
	// Rival marks the kinds of corrections that may be searched although a few items have the word. A shard that lacks the word also
	// reports other kinds.
	Rival bool `json:"Rival,omitempty"`
	// Guess marks a correction of an unfinished word that is also a valid prefix as typed. Its items are
	// listed after the matches, as partial matches, so a user who mistyped still finds the item and one who
	// did not gets the right count. In the result of Candidates, it marks terms that may become guesses.
	Guess bool `json:"Guess,omitempty"`
	// Spelled marks a term that only raises the score of some of the items that have another term of the word.
	Spelled bool `json:"Spelled,omitempty"`
	// Anticipated marks a term that matches once the last word of the text is finished.
	Anticipated bool `json:"Anticipated,omitempty"`

	head text.Head // in this store
}

// termBytes is the size of a Term.
const termBytes = 96

// found returns the Term for an indexed term with the given head and weight.
func found(term string, head text.Head, weight uint64) Term {
	return Term{Term: term, Weight: weight, Items: head.Items, head: head}
}

// IsWholeCorrection reports whether t is a correction that is one term of the index.
func (t *Term) IsWholeCorrection() bool { return t.Typos > 0 && t.Weight != dividedWeight }

// CompletesCorrection reports whether t is a completion of a corrected prefix.
func (t *Term) CompletesCorrection() bool { return t.Weight == begunTypoWeight }

// IsIdentifier reports whether t matches items by id, SKU or whole title.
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

// isIndexed reports whether the index stores postings for t. Other terms' postings are derived for each
// search.
func (t *Term) isIndexed() bool { return !t.IsIdentifier() && t.Scored() == t.Term }

// compare orders a word's terms by fewest typos, then highest weight, then highest document frequency.
func (t Term) compare(o Term) int {
	if order := cmp.Or(cmp.Compare(t.Typos, o.Typos), cmp.Compare(o.Weight, t.Weight), cmp.Compare(o.Items, t.Items)); order != 0 {
		return order
	}
	return strings.Compare(t.Term, o.Term)
}

func hasTerm(terms []Term, term string) bool {
	return slices.ContainsFunc(terms, func(t Term) bool { return t.Term == term })
}

// itemsOf returns the total number of postings of terms, excluding exact-spelling and title terms.
func itemsOf(terms []Term) (postings int) {
	for i := range terms {
		if t := &terms[i]; !t.Spelled && !t.IsTitle() {
			postings += int(t.Items)
		}
	}
	return postings
}

// Choose selects the terms that all shards will search for a word, and also returns the limits that were hit.
// candidates is the concatenation of every shard's Candidates for the word, and is modified.
func Choose(candidates []Term) (terms []Term, truncated []string) {
	own, anticipated := cutAnticipated(candidates)
	return choose(append(addUp(own), addUp(anticipated)...))
}

// addUp merges duplicate terms from different shards in place, summing their document frequencies.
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

// choose selects which of a word's matching terms to search. Anticipated terms come last.
func choose(all []Term) (terms []Term, truncated []string) {
	own, anticipated := cutAnticipated(all)
	terms, truncated = chooseOwn(own)
	anticipated, cut := chooseAnticipated(terms, anticipated)
	return append(terms, anticipated...), append(truncated, cut...)
}

// chooseOwn implements choose for terms that are not anticipated. It returns the word's own term, its most
// frequent completions, and any corrections that are far more frequent. If there are only corrections, it
// returns the likeliest kind and their completions.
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

// besides filters corrections in place, keeping the ones worth searching alongside the exact terms.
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

// mayBeMistyped reports whether exact contains only prefix matches, and no more than a page of items.
func mayBeMistyped(exact []Term) bool {
	return itemsOf(exact) <= guessedItems && !slices.ContainsFunc(exact, func(t Term) bool { return t.Weight != beginsWeight })
}

// likeliest returns the corrections of the likeliest kind, and the completions of corrections. The input may
// contain other kinds, because each shard stopped at its own likeliest kind.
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
