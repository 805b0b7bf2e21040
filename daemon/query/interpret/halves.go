package interpret

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/text"
)

// This file keeps the guesses of begunHalves plausible. Nearly every long text contains some word and the start
// of another that add up to the query word, so the halves must be distinctive and adjacent.

const (
	// minSplitLetters is the length of the shortest word that is split.
	minSplitLetters = 4
	// minLettersAfterFunctionWord is the minimum length of the second half if the first is a function word.
	// Those precede almost anything: "canal" spans "can also", and "forest" spans "for estimates".
	minLettersAfterFunctionWord = 4

	// If more than frequentHalvesItems items in all shards contain both halves, sampledHalvesItems of them are
	// checked first. A fixed phrase such as "star wars" passes in all of those, which saves reading the rest.
	frequentHalvesItems = 500
	sampledHalvesItems  = 64
	// maxHalvesItems limits the items that a store reads to check one split.
	maxHalvesItems = 5000

	clauseEnds = ".,;:!?"
)

// functionWords lists the frequent auxiliaries, pronouns and particles that are not stop words, because they can
// matter in a query.
var functionWords = map[string][]string{
	"english": strings.Fields(`all am any be but can did do had has have he her his how if it its may me no not one
		she so up us was we were who will you`),
}

// isPlausibleSplit reports whether a user may have meant the folded word left and a word that starts with
// beginning.
func (l Lexer) isPlausibleSplit(left, beginning string) bool {
	begunLetters := utf8.RuneCountInString(beginning)
	if l.isStopWord(left) || slices.Contains(functionWords[l.schema.Searched().Language], left) {
		return begunLetters >= minLettersAfterFunctionWord
	}
	return utf8.RuneCountInString(left)+begunLetters >= minSplitLetters
}

// checkHalves restricts the results of begunHalves, among the anticipated terms of w, to the items in which the
// halves are adjacent. It modifies anticipated.
//
// It runs after the terms have been chosen, when Items is the total of all shards, so every shard applies the
// same limit. A term stays even if none of this store's items passes, so that all shards compute the same scores.
func (e *expander) checkHalves(w *Word, anticipated []Term) error {
	if !e.rules.ChecksSplits {
		return nil
	}

	for i := range anticipated {
		t := &anticipated[i]
		halves, isSplit := strings.CutSuffix(t.Term, openMark)
		if !isSplit {
			continue
		}

		candidates, err := e.postingsAddedBy(*t, w)
		if err != nil {
			return err
		}

		check := e.adjacentHalves
		if t.Items > frequentHalvesItems {
			check = e.frequentHalves
		}
		_, beginning, _ := strings.Cut(halves, termSeparator)
		left := strings.TrimSuffix(e.analyzer.Fold(w.Typed), beginning)
		adjacent, err := check(candidates, left, beginning)
		if err != nil {
			return err
		}
		t.head = e.derive(t.Term, adjacent)
	}
	return nil
}

// postingsAddedBy returns t's postings for the items that w does not find anyway. Often there are none to check:
// "starw" is corrected to "star", which every item with "star wars" contains.
func (d *dictionary) postingsAddedBy(t Term, w *Word) ([]text.Posting, error) {
	all, err := postingsAmong(d.index, &Match{Term: t}, nil)
	if err != nil {
		return nil, err
	}

	found := d.index.NewSet()
	w.Postings.AddTo(found)
	return slices.DeleteFunc(all, func(p text.Posting) bool { return found.Has(p.Number) }), nil
}

// frequentHalves is like adjacentHalves, but bounds the number of reads. It may reorder candidates.
func (d *dictionary) frequentHalves(candidates []text.Posting, left, beginning string) ([]text.Posting, error) {
	sample := samplePostings(candidates, sampledHalvesItems)
	adjacent, err := d.adjacentHalves(sample, left, beginning)
	switch {
	case err != nil || len(sample) == len(candidates):
		return adjacent, err
	case len(adjacent) == len(sample):
		return candidates, nil
	case len(candidates) <= maxHalvesItems:
		return d.adjacentHalves(candidates, left, beginning)
	}

	// Check the items that would rank first. The others stay only if they are more likely right than wrong.
	d.truncate(api.TruncatedCompletions)
	isMostlyAdjacent := 2*len(adjacent) > len(sample)
	slices.SortStableFunc(candidates, func(a, b text.Posting) int { return cmp.Compare(b.Weight, a.Weight) })

	adjacent, err = d.adjacentHalves(candidates[:maxHalvesItems], left, beginning)
	if err == nil && isMostlyAdjacent {
		adjacent = append(adjacent, candidates[maxHalvesItems:]...)
	}
	return adjacent, err
}

// samplePostings returns a deterministic sample of at most size postings. It uses the golden ratio sequence, because
// a fixed stride can coincide with a pattern in the catalogue, such as each product's variants.
func samplePostings(all []text.Posting, size int) []text.Posting {
	const goldenRatio = 0x9E3779B9 // its fractional part, in 32 bits
	if len(all) <= size {
		return all
	}

	sample := make([]text.Posting, size)
	for i := range sample {
		fraction := uint64(uint32(i) * goldenRatio)
		sample[i] = all[fraction*uint64(len(all))>>32]
	}
	return sample
}

// adjacentHalves reads the candidates' items, and returns those that pass hasAdjacent.
func (d *dictionary) adjacentHalves(candidates []text.Posting, left, beginning string) (adjacent []text.Posting, _ error) {
	for _, posting := range candidates {
		attrs, err := d.index.Attrs(posting.Number)
		if err != nil {
			return nil, err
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
	return adjacent, nil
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
