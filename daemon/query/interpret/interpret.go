// Package interpret is the first stage of a search. It parses and expands the user's input into a Query,
// which consists of phrases and of words with their matching index terms.
//
// A word matches its own term, its completions (if it is the last word), its joined and split spellings,
// synonyms, ids, SKUs, whole titles and typo corrections. The result depends only on the input and the
// visible part of the index, so a filter cannot change what a word means.
package interpret

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/index/postings/list"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
)

// MaxWords is the maximum number of query words that are searched. It also limits the total number of words
// in phrases.
const MaxWords = 64

// TooManyWordsError reports that a query's phrases contain more than MaxWords words.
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
	// Whole is the complete input, including quotes and excluded words. It defaults to Text.
	Whole string
}

// Request is what a user has typed.
type Request struct {
	Input
	Phrases  []Phrase // Words of phrases that are not negated also appear in Text.
	NoTypos  bool     // Disable typo correction.
	AllWords bool     // Require all words, including stop words.
	// Chosen holds each word's terms when searching a shard. See Choose.
	Chosen [][]Term
}

// Query is an interpreted full-text query. It is immutable once Text has returned it.
type Query struct {
	Words   []Word
	Phrases []Constraint
	// OnlySymbols reports that the text has no word although it is not blank.
	OnlySymbols bool
	// Truncated lists the limits that were hit. See api.SearchAnswer.Truncated.
	Truncated []string

	unanticipated *Query // nil if no word has an anticipated term
}

// Word is one word of a query.
type Word struct {
	Typed    string
	Stem     string    // the word's own term, even if it is not indexed
	Matches  []Match   // the most similar one first
	Postings list.Word // union of all Matches
	// Sure is Postings without the guesses, or nil if there are no guesses. Only these postings count towards
	// matching all words. See Term.Guess.
	Sure list.Word
	// Small marks a stop word, which adds to scores but does not affect which items match. Every query has at
	// least one other word.
	Small bool
	// Possessive reports that "'s" follows the word.
	Possessive bool
}

// Postings returns each word's postings.
func (q *Query) Postings() []list.Word {
	all := make([]list.Word, len(q.Words))
	for i := range q.Words {
		all[i] = q.Words[i].Postings
	}
	return all
}

// Text interprets r against index. It returns a *TooManyWordsError if the phrases are too long.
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
	q := &Query{Words: make([]Word, len(e.words)), Phrases: phrases}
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
		matches := weigh(terms, index.Stats, func(t *Term) uint64 { return shareOf(t, plain) })
		postings, err := postingsOf(index, matches)
		if err != nil {
			return nil, err
		}
		q.Words[i] = Word{Typed: w.word, Stem: w.term, Matches: matches, Postings: postings, Small: w.small && !r.AllWords, Possessive: w.possessive}
		q.Words[i].Sure, err = surePostings(index, matches)
		if err != nil {
			return nil, err
		}

		if err := e.checkHalves(&q.Words[i], anticipated[i]); err != nil {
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

// Candidates returns all of a shard's matching terms for each word of in, and the limits that were hit.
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
