package list

import "github.com/tidaldb/tidal/daemon/text"

// scoreBits is how many bits the score of a word may have.
const scoreBits = 25

// MaxWords is the maximum number of words whose scores can be summed.
const MaxWords = 1<<(32-scoreBits) - 1

// Clause is a list with the score that each weight gives an item.
//
// The scores are from 1 to 2^25 − 1. None may fall with the frequency of a weight or rise with its length, as with text.Stats.Scores.
type Clause struct {
	List   List
	Scores *[256]uint32
	// AddsNoItem reports that other clauses of the word have all its items.
	AddsNoItem bool
}

// Word is the clauses that match one word of a text. An item gets the highest of their scores, as in Lucene's disjunction-max query.
type Word []Clause

// AddTo adds the items that have the word to a set.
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

// isBest reports whether clause i, which gives an item a score, is the first one that gives it its highest.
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
