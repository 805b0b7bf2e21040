package interpret

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/text"
)

// This file keeps the guesses of begunHalves plausible. Nearly every long text contains some word and the start
// of another that add up to the query word, so the halves must be distinctive and adjacent.

const (
	// minSplitLetters is the length of the shortest word that is split. Shorter words span two adjacent words
	// by chance, as "canal" does in "can also".
	minSplitLetters = 6
	// minHalfLetters is the minimum length of each half. Typo correction already covers one extra letter.
	minHalfLetters = 2
	// maxHalvesItems limits the items that are read to check one split, in all shards together.
	maxHalvesItems = 100
	// distinctiveHalfLetters is the length from which two halves are accepted unchecked beyond that limit.
	distinctiveHalfLetters = 4

	clauseEnds = ".,;:!?"
)

// shorterHalf returns the number of letters in the shorter of two halves.
func shorterHalf(left, right string) int {
	return min(utf8.RuneCountInString(left), utf8.RuneCountInString(right))
}

// isPlausibleSplit reports whether a user may have meant the folded word left and a word that starts with
// beginning.
func (l Lexer) isPlausibleSplit(left, beginning string) bool {
	letters := utf8.RuneCountInString(left) + utf8.RuneCountInString(beginning)
	return letters >= minSplitLetters && shorterHalf(left, beginning) >= minHalfLetters && !l.isStopWord(left)
}

// checkHalves restricts the results of begunHalves, among the anticipated terms of the folded word plain, to
// the items in which the halves are adjacent.
//
// It runs after the terms have been chosen, when Items is the total of all shards, so every shard makes the
// same decision. For the same reason, a term stays even if none of this store's items passes.
func (e *expander) checkHalves(plain string, anticipated []Term) (kept []Term, err error) {
	if !e.rules.ChecksSplits {
		return anticipated, nil
	}

	kept = anticipated[:0]
	for _, t := range anticipated {
		halves, isSplit := strings.CutSuffix(t.Term, openMark)
		if !isSplit {
			kept = append(kept, t)
			continue
		}

		_, beginning, _ := strings.Cut(halves, termSeparator)
		left := strings.TrimSuffix(plain, beginning)
		switch {
		case t.Items <= maxHalvesItems:
			t.head, err = e.adjacentHalves(t, left, beginning)
			if err != nil {
				return nil, err
			}
			kept = append(kept, t)
		case shorterHalf(left, beginning) >= distinctiveHalfLetters:
			kept = append(kept, t)
		default:
			e.truncate(api.TruncatedCompletions)
		}
	}
	return kept, nil
}

// adjacentHalves reads t's items, and returns a head for those that pass hasAdjacent.
func (d *dictionary) adjacentHalves(t Term, left, beginning string) (text.Head, error) {
	candidates, err := postingsAmong(d.index, &Match{Term: t}, nil)
	if err != nil {
		return text.Head{}, err
	}

	var adjacent []text.Posting
	for _, posting := range candidates {
		attrs, err := d.index.Attrs(posting.Number)
		if err != nil {
			return text.Head{}, err
		}
		if isClearlyApart(attrs, left, beginning) {
			continue
		}

		for value := range d.schema.Texts(attrs) {
			if d.hasAdjacent(value, left, beginning) {
				adjacent = append(adjacent, posting)
				break
			}
		}
	}
	return d.derive(t.Term, adjacent), nil
}

// isClearlyApart reports whether the stored JSON contains left, but never before beginning. This rejects most
// items without the cost of stripping their markup and tokenizing them.
func isClearlyApart(attrs []byte, left, beginning string) bool {
	word := []byte(left)
	occurs := false
	for at := 0; at+len(word) < len(attrs); at++ {
		end := at + len(word)
		if attrs[at]|0x20 != word[0] || !bytes.EqualFold(attrs[at:end], word) {
			continue
		}
		if mayContinueWith(attrs[end:], beginning) {
			return false
		}
		occurs = true
	}
	return occurs
}

// mayContinueWith reports whether rest, which is not empty, may start with a gap and then beginning. It gives
// markup, escapes and accents the benefit of the doubt.
func mayContinueWith(rest []byte, beginning string) bool {
	isLetter := func(b byte) bool { return b|0x20 >= 'a' && b|0x20 <= 'z' }
	if isLetter(rest[0]) || strings.IndexByte(clauseEnds, rest[0]) >= 0 {
		return false
	}
	if rest[0] != ' ' {
		return true
	}

	next := rest[1:]
	for i := 0; i < min(len(next), len(beginning)) && isLetter(next[i]); i++ {
		if next[i]|0x20 != beginning[i] {
			return false
		}
	}
	return true
}

// hasAdjacent reports whether value contains the folded word left directly before a word that starts with
// beginning. That word must be in the same clause, and not a stop word: "hearth" does not mean "hear the".
func (l Lexer) hasAdjacent(value, left, beginning string) bool {
	previous, previousEnd := "", 0
	for start, end := range text.Places(value) {
		word := value[start:end]
		isCandidate := previousEnd < start && mayShareInitial(previous, left) && mayShareInitial(word, beginning)
		if isCandidate && l.analyzer.Fold(previous) == left {
			next := l.analyzer.Fold(word)
			endsClause := strings.ContainsAny(value[previousEnd:start], clauseEnds)
			if !endsClause && strings.HasPrefix(next, beginning) && !l.isStopWord(next) {
				return true
			}
		}
		previous, previousEnd = word, end
	}
	return false
}

// mayShareInitial rules out most words without the cost of folding them.
func mayShareInitial(word, folded string) bool {
	return word != "" && (word[0] >= utf8.RuneSelf || word[0]|0x20 == folded[0])
}
