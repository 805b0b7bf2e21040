package text

import (
	"bytes"
	"iter"
)

// This file divides names such as NullPointerException. It is part of version 4 of the analysis, and frozen like it.
//
// The parts of a name are not words of their own, or "java" would find JavaScript. The index has each two neighbouring parts as one word
// instead, and a search tries each two of its neighbouring words as one. So two or more parts find the name if they are in order.

const (
	// maxParts bounds the parts of a name.
	maxParts = 16
	// minPartBytes is the least mean length of those parts. A random id such as "aB3dEfG9" has shorter ones.
	minPartBytes = 3
)

// Pairs iterates over the ranges of a word that have two neighbouring parts of it, if it has more than two. Versions before 4 have none.
func (a *Analyzer) Pairs(word string) iter.Seq2[int, int] {
	return func(yield func(start, end int) bool) {
		if !a.mayHavePairs(word) {
			return
		}

		var room [maxParts + 1]int
		bounds := appendBounds(room[:0], word)
		parts := len(bounds) - 1
		if parts <= 2 || parts > maxParts || len(word) < minPartBytes*parts {
			return
		}
		for i := range parts - 1 {
			if !yield(bounds[i], bounds[i+2]) {
				return
			}
		}
	}
}

func (a *Analyzer) mayHavePairs(word string) bool {
	return a.version >= Version4 && len(word) >= 3*minPartBytes && len(word) <= maxWordBytes && isASCII(word)
}

// appendBounds appends the places at which the parts of a word begin, and then its length. Digits belong to the part before them.
func appendBounds(bounds []int, word string) []int {
	isLowerAt := func(i int) bool { return i < len(word) && word[i] >= 'a' && word[i] <= 'z' }

	bounds = append(bounds, 0)
	for i := 1; i < len(word); i++ {
		if word[i] < 'A' || word[i] > 'Z' {
			continue
		}
		isPluralOfAcronym := isLowerAt(i+1) && word[i+1] == 's' && !isLowerAt(i+2) // as in "URLs"
		followsAcronym := isLowerAt(i+1) && !isPluralOfAcronym                     // as in "XMLHttp"
		followsNumber := isDigit(word[i-1]) && i > 1 && !isLowerAt(i+1) && hasLowerCase(word[bounds[len(bounds)-1]:i])
		if isLowerAt(i-1) || followsAcronym || followsNumber {
			bounds = append(bounds, i)
		}
	}
	return append(bounds, len(word))
}

func hasLowerCase(s string) bool {
	for i := range len(s) {
		if s[i] >= 'a' && s[i] <= 'z' {
			return true
		}
	}
	return false
}

// addPairs adds the Pairs of a word, which is plain if it is folded. They add nothing to the length of the item.
func (d *Document) addPairs(a *Analyzer, word string, plain []byte, weight int) {
	for start, end := range a.Pairs(word) {
		pair := word[start:end]
		term := a.stemmed(pair)
		d.addBeside(AppendWordTerm(d.texts, term), weight)

		if !bytes.HasPrefix(term, plain[start:end]) { // It must also be found while it is typed.
			d.addBeside(a.appendSpelling(d.texts, pair, plain[start:end], false), weight)
		}
	}
}
