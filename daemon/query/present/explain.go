package present

import (
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/query/rank"
)

// TextExplanation breaks a score into its components. Members exchange it as JSON, so its field names must
// not change.
type TextExplanation struct {
	Words      []WordScore `json:"Words"` // in the order of the text, without words that the item does not contain
	Popularity float64     `json:"Popularity"`
	// Text and Vector are the item's 1-based ranks in the lists of a hybrid search, or 0 if it is not in that
	// list. In a hybrid search the score is computed from these ranks, and the components above add up to the
	// full-text score.
	Text   int `json:"Text"`
	Vector int `json:"Vector"`
}

// WordScore is a query word's contribution to a score, including its share of the proximity bonus.
type WordScore struct {
	Word  string  `json:"Word"` // as in the text
	Term  string  `json:"Term"` // the word of the item that matches
	Typos int     `json:"Typos"`
	Score float64 `json:"Score"`
}

// explain breaks down the score of x, whose attributes are attrs. A word's merged posting lists no longer
// distinguish its terms, so the weights are read from the item's own terms.
func explain(index *corpus.Index, q *interpret.Query, x *rank.Entry, attrs []byte) (*TextExplanation, error) {
	terms, err := index.Terms(x.Number)
	if err != nil {
		return nil, err
	}
	weights := make(map[string]text.Weight, len(terms))
	for _, t := range terms {
		if word, ok := text.Word(t.Text); ok {
			weights[string(word)] = t.Weight
		}
	}

	lexer := interpret.NewLexer(index.Schema, index.Analyzer())
	e := &TextExplanation{Popularity: float64(x.Popularity) / text.ScoreUnit, Text: x.Ranks.Text, Vector: x.Ranks.Vector}

	// Proximity scales every word by the same factor. Scaling the running sum avoids a rounding remainder.
	var plain, raised uint64
	for _, w := range q.Words {
		best, score, err := bestMatch(index, w.Matches, x.Number, weights)
		if err != nil {
			return nil, err
		}
		if best != nil {
			written := text.Fold(w.Typed)
			if !best.IsTitle() {
				written = lexer.Written(attrs, best.Scored())
			}
			before := raised
			plain += uint64(score)
			raised = plain + plain*x.Proximity/max(x.Text, 1)
			e.Words = append(e.Words, WordScore{Word: w.Typed, Term: written, Typos: best.Typos, Score: float64(raised-before) / text.ScoreUnit})
		}
	}
	return e, nil
}

// bestMatch returns the first of matches with the highest score for an item with the given term weights, or
// nil if none matches.
func bestMatch(index *corpus.Index, matches []interpret.Match, number uint32, weights map[string]text.Weight) (best *interpret.Match, score uint32, _ error) {
	for i := range matches {
		m := &matches[i]
		weight, has := weights[m.Scored()]
		if m.IsIdentifier() || m.Scored() != m.Term.Term { // The terms of the item do not show whether it has such a match.
			identified, err := m.Postings(index)
			if err != nil {
				return nil, 0, err
			}
			weight, has = identified.Find(number)
		}
		if has && m.Scores[weight] > score {
			best, score = m, m.Scores[weight]
		}
	}
	return best, score, nil
}
