package list

import "github.com/tidaldb/tidal/daemon/model/text"

// scoreBits is the maximum width of one word's score.
const scoreBits = 25

// MaxWords is the maximum number of words whose scores can be summed.
const MaxWords = 1<<(32-scoreBits) - 1

// Clause pairs a posting list with a table that maps weights to scores.
//
// Scores must be between 1 and 2^25 − 1. They must not decrease with term frequency or increase with
// document length, since pruning relies on that. text.Stats.Scores returns such a table.
type Clause struct {
	List   List
	Scores *[256]uint32
	// AddsNoItem is set if the word's other clauses already cover all items in List.
	AddsNoItem bool
}

// Word holds the clauses that match one query word. An item gets the highest of their scores, as in Lucene's
// disjunction-max query.
type Word []Clause

// AddTo adds the items that match w to set.
func (w Word) AddTo(set text.Set) {
	for _, c := range w {
		if !c.AddsNoItem {
			c.List.AddTo(set)
		}
	}
}

// Score returns an item's score, or 0 if it does not contain the word.
func (w Word) Score(number uint32) (score uint32) {
	for _, c := range w {
		if weight, ok := c.List.Find(number); ok {
			score = max(score, c.Scores[weight])
		}
	}
	return score
}

// isBest reports whether clause i, which gives the item score, is its highest-scoring clause. Exactly one
// clause qualifies, so an item that matches several is offered only once.
func (w Word) isBest(i int, number, score uint32) bool {
	for j, c := range w {
		if j == i {
			continue
		}

		// On a tie, the earlier clause wins.
		least := score
		if j > i {
			least++
		}
		for _, s := range c.List.segments {
			if c.Scores[s.ceiling] < least {
				continue
			}
			if weight, ok := s.find(number); ok && c.Scores[weight] >= least {
				return false
			}
		}
	}
	return true
}
