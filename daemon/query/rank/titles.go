package rank

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// This file weights a seed item's title against its other words. A description contains many incidental rare
// words, such as the boilerplate in a company's advertisements. Together they would outweigh any title, and
// even push its words out of the comparison.

const (
	// descriptionWords is the minimum number of non-title words for an item to count as having a description,
	// rather than just attributes such as brand and genre.
	descriptionWords = 13
	// titleLead is the minimum weight of a whole title relative to a whole description.
	titleLead = 2
	// likeTitleWords bounds the words of titles that are compared.
	likeTitleWords = 12
	// A word that carries less than 1/slightShare of its title's weight, such as "the", is not worth
	// searching for.
	slightShare = 16
)

// bearing returns, up to a constant factor, w's contribution to the score of an item in which it has the same
// weight as in the seed item.
func (w AlikeWord) bearing() uint64 { return uint64(w.Worth) * uint64(w.Worth) }

func bearingOf(words []AlikeWord) (sum uint64) {
	for _, w := range words {
		sum += w.bearing()
	}
	return sum
}

func byFallingWorth(a, b AlikeWord) int { return cmp.Compare(b.Worth, a.Worth) }

// Telling is like Rarest, but gives priority to title words. given is the number of seed items. It modifies
// words.
func Telling(words []AlikeWord, given int, s text.Stats) []AlikeWord {
	var titles, others []AlikeWord
	for _, w := range words {
		if w.Title {
			w.Worth = s.Score(uint64(w.Items), w.weight)
			titles = append(titles, w)
		} else {
			others = append(others, w)
		}
	}

	// The words that no other item has count too. Otherwise the common words of a unique title would take their weight.
	oneTitle := bearingOf(titles) / uint64(max(given, 1))
	if oneTitle == 0 || len(others) < descriptionWords*given {
		return withMainWords(Rarest(words, s), oneTitle)
	}

	others = Rarest(others, s)
	share, whole := bearingOf(titles), titleLead*bearingOf(others)
	for i := range others {
		if share < whole {
			others[i].Worth = uint32(max(uint64(others[i].Worth)*share/whole, 1))
		}
	}

	titles = slices.DeleteFunc(titles, func(w AlikeWord) bool { return w.Items < 2 || slightShare*w.bearing() < oneTitle })
	slices.SortStableFunc(titles, byFallingWorth)
	telling := slices.Concat(EachAlone(titles[:min(len(titles), likeTitleWords)]), others)
	slices.SortStableFunc(telling, byFallingWorth)
	return telling
}

// withMainWords makes a word sufficient for similarity if it carries at least two thirds of a title's weight,
// as "Nurse" does in "Senior Nurse".
func withMainWords(words []AlikeWord, oneTitle uint64) []AlikeWord {
	for i, w := range words {
		words[i].Title = w.Title && 3*w.bearing() < 2*oneTitle
	}
	return words
}

// Decisive drops the last of words, a result of Telling, as long as they carry less than 1/slightShare of the
// total weight. These are the most common words, and thus the most expensive to search for.
func Decisive(words []AlikeWord) []AlikeWord {
	total := bearingOf(words)
	var dropped uint64
	for len(words) > likeLeastWords {
		dropped += words[len(words)-1].bearing()
		if slightShare*dropped >= total {
			break
		}
		words = words[:len(words)-1]
	}
	return words
}

// EachAlone makes each of words sufficient for similarity, even a common title word. It modifies words.
func EachAlone(words []AlikeWord) []AlikeWord {
	for i := range words {
		words[i].Title = false
	}
	return words
}
