package text

import (
	"bytes"
	"iter"
)

// This file splits camel-case names such as NullPointerException. It is part of analyzer version 4, and must
// not change.
//
// The parts are not indexed as separate words, or "java" would find JavaScript. Instead, each adjacent pair
// of parts is indexed as one word, and a search also tries each adjacent pair of query words joined. Two or
// more consecutive parts therefore find the name.

const (
	// maxParts is the maximum number of parts in a name.
	maxParts = 16
	// minPartBytes is the minimum average part length, which excludes random ids such as "aB3dEfG9".
	minPartBytes = 3
)

// Pairs iterates over the byte ranges of adjacent pairs of parts in word, if it has more than two parts. It
// yields nothing before version 4.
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

// appendBounds appends the offset of each part of word, followed by len(word). Digits belong to the preceding
// part.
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

// addPairs indexes the Pairs of word, whose folded form is plain. They do not count towards the document
// length.
func (d *Document) addPairs(a *Analyzer, word string, plain []byte, weight int) {
	for start, end := range a.Pairs(word) {
		pair := word[start:end]
		term := a.stemmed(pair)
		d.addBeside(AppendWordTerm(d.texts, term), weight)

		if !bytes.HasPrefix(term, plain[start:end]) { // Autocomplete needs the part that stemming removed.
			d.addBeside(a.appendSpelling(d.texts, pair, plain[start:end], false), weight)
		}
	}
}
