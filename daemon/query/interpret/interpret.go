// Package interpret is the first stage of a search. It turns what a user has typed into a Query: words with the terms of the index that
// match them, and phrases.
//
// A word is matched by its own term, by the longer words that it begins if it is the last one, by its spellings together and apart, by
// synonyms, by ids, SKUs and whole titles, and by corrections. The result depends on the text and on the visible part of the index, and never on a
// filter, so a filter cannot change what a word means.
//
// Callers: query, and its later stages for the Query.
package interpret

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/postings/list"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/text"
)

// MaxWords is how many words of a text are searched. It is also the most words that its phrases may have together.
const MaxWords = 64

// TooManyWordsError refuses the phrases of a text.
type TooManyWordsError struct{ Words int }

func (e *TooManyWordsError) Error() string {
	return fmt.Sprintf("its phrases and excluded words have %d words, limit %d", e.Words, MaxWords)
}

// Problem implements api.ClientError.
func (e *TooManyWordsError) Problem() *api.Problem {
	return api.BadField("q", "%v", e).Exceeds(float64(e.Words), MaxWords, "words")
}

// Input is the part of a request that decides which terms match its words.
type Input struct {
	Text string
	// Whole is all that the user has typed, with its quotes and excluded words; empty: Text.
	Whole string
	// Unweighted makes all words count the same, small ones and the "s" of possessives too. Members without ident.CapTitles do that,
	// and all shards of a collection must agree.
	Unweighted bool
	// Refined anticipates words that items divide differently, makes the items with more words than the best one matches too, and raises
	// items for the order of their words. Members without ident.CapAnalyses do none of that, and all members must agree.
	Refined bool
}

// Request is what a user has typed.
type Request struct {
	Input
	Phrases  []Phrase // The words of those that are not negated are in Text too.
	NoTypos  bool     // No word is corrected.
	AllWords bool     // No word is small.
	// Chosen has the terms of each word, if the index is that of a shard. See Choose.
	Chosen [][]Term
}

// Query is the meaning of a text. Nothing in it changes after Text has returned it.
type Query struct {
	Words   []Word
	Phrases []Constraint
	// OnlySymbols reports that the text has no word although it is not blank.
	OnlySymbols bool
	// Truncated names what a limit has cut, see api.SearchAnswer.Truncated.
	Truncated []string
	// Refined is as in the Input.
	Refined bool

	unanticipated *Query // nil: no word has an anticipated term
}

// Word is a word of the text.
type Word struct {
	Typed    string
	Stem     string    // its own term, whether or not items have it
	Matches  []Match   // the most similar one first
	Postings list.Word // of all Matches together
	// Sure is nil, or the part of Postings without guesses. An item needs one of these to have all words. See Term.Guess.
	Sure list.Word
	// Small reports that the word adds to scores, but does not decide which items match. Some word of each text is not small.
	Small bool
	// Possessive reports that "'s" follows the word.
	Possessive bool
}

// Postings returns those of each word.
func (q *Query) Postings() []list.Word {
	all := make([]list.Word, len(q.Words))
	for i := range q.Words {
		all[i] = q.Words[i].Postings
	}
	return all
}

// Text interprets a request. Errors: *TooManyWordsError, or those of the store.
func Text(index *corpus.Index, r Request) (*Query, error) {
	e, err := newExpander(index, r.Input, r.NoTypos)
	if err != nil {
		return nil, err
	}
	if index.Shards != nil && len(e.words) > 0 && len(r.Chosen) != len(e.words) {
		return nil, fmt.Errorf("statistics of %d words for a text of %d", len(r.Chosen), len(e.words))
	}

	phrases, quoted, err := e.constraints(r.Phrases)
	if err != nil {
		return nil, err
	}
	q := &Query{Words: make([]Word, len(e.words)), Phrases: phrases, Refined: r.Refined}
	q.OnlySymbols = index.Schema.Analysis >= text.Version2 && len(e.words) == 0 && strings.TrimSpace(r.Text) != ""

	anticipated := make([][]Term, len(e.words))
	for i, w := range e.words {
		terms, err := e.termsOf(i, r.Chosen)
		if err != nil {
			return nil, err
		}
		if r.NoTypos || quoted[w.word] {
			terms = slices.DeleteFunc(terms, func(t Term) bool { return t.Typos > 0 || t.Guess })
		} else if r.AllWords {
			terms = slices.DeleteFunc(terms, func(t Term) bool { return t.Guess })
		}
		terms, anticipated[i] = cutAnticipated(terms)

		plain := e.analyzer.Fold(w.word)
		matches := weigh(terms, index.Stats, func(t *Term) uint64 {
			if r.Unweighted {
				return t.Weight
			}
			return shareOf(t, plain)
		})
		postings, err := postingsOf(index, matches)
		if err != nil {
			return nil, err
		}
		q.Words[i] = Word{Typed: w.word, Stem: w.term, Matches: matches, Postings: postings, Small: w.small && !r.AllWords, Possessive: w.possessive}
		q.Words[i].Sure, err = surePostings(index, matches)
		if err != nil {
			return nil, err
		}
	}
	q.Truncated = e.truncated
	if err := e.preferApostrophes(q); err != nil {
		return nil, err
	}

	for i, terms := range anticipated {
		if len(terms) == 0 {
			continue
		}
		if err := q.anticipate(index, i, terms); err != nil {
			return nil, err
		}
	}
	return q, nil
}

// Candidates returns for each word of a text all terms of a shard that match it, and what a limit has cut. Errors: those of the store.
func Candidates(index *corpus.Index, in Input) (words [][]Term, truncated []string, err error) {
	e, err := newExpander(index, in, false)
	if err != nil {
		return nil, nil, err
	}

	for i, w := range e.words {
		terms, err := e.candidates(i, unlimited)
		if err != nil {
			return nil, nil, fmt.Errorf("terms for %q: %w", w.word, err)
		}
		words = append(words, terms)
	}
	return words, e.truncated, nil
}
