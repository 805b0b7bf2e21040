package rank

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/text"
)

// This file weighs the title of a given item against its other words. A description has many rare words by chance, such as those that a
// company repeats in all its advertisements. Together they would outweigh any title, and even displace its words from the comparison.

const (
	// descriptionWords is the number of words beside its title from which on an item has a description, and not only attributes such as a
	// brand and a genre.
	descriptionWords = 13
	// titleLead is how many times a whole title counts as much as a whole description, at least.
	titleLead = 2
	// likeTitleWords bounds the words of titles that are compared.
	likeTitleWords = 12
	// A word with less than one of slightShare parts of its title, such as "the", is not worth its postings.
	slightShare = 16
)

// bearing returns what a word adds to the score of an item that has it as the given one does, apart from a common factor.
func (w AlikeWord) bearing() uint64 { return uint64(w.Worth) * uint64(w.Worth) }

func bearingOf(words []AlikeWord) (sum uint64) {
	for _, w := range words {
		sum += w.bearing()
	}
	return sum
}

func byFallingWorth(a, b AlikeWord) int { return cmp.Compare(b.Worth, a.Worth) }

// Telling is Rarest for the words of so many given items, but lets their titles lead. It changes words.
func Telling(words []AlikeWord, given int, s text.Stats) []AlikeWord {
	var titles, others []AlikeWord
	for _, w := range words {
		w.Worth = s.Scores(uint64(w.Items), text.Full)[w.weight]
		if w.Title {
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

// withMainWords lets a word that is at least two thirds of a title make items alike alone, as Nurse does in Senior Nurse.
func withMainWords(words []AlikeWord, oneTitle uint64) []AlikeWord {
	for i, w := range words {
		words[i].Title = w.Title && 3*w.bearing() < 2*oneTitle
	}
	return words
}

// EachAlone lets each of some words make items alike alone, also a common one of a title. It changes words.
func EachAlone(words []AlikeWord) []AlikeWord {
	for i := range words {
		words[i].Title = false
	}
	return words
}
