package interpret

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// This file keeps the guesses of begunHalves plausible. Nearly every long text contains some word and the start
// of another that add up to the query word, so the halves must be distinctive and adjacent.

const (
	// minSplitLetters is the length of the shortest word that is split.
	minSplitLetters = 4
	// minFunctionSplitLetters replaces it if a half is a function word. Those occur next to almost anything:
	// "canal" spans "can also", and "hearth" spans "hear the".
	minFunctionSplitLetters = 7

	// If more than frequentHalvesItems items in all shards contain both halves, sampledHalvesItems of them are
	// checked first. A fixed phrase such as "star wars" passes in all of those, which saves reading the rest.
	frequentHalvesItems = 500
	sampledHalvesItems  = 64
	// maxHalvesItems limits the items that a store reads to check one split.
	maxHalvesItems = 5000
	// maxTokenizedBytes limits how much of those items' text is tokenized, for all splits together.
	maxTokenizedBytes = 150_000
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
	letters := utf8.RuneCountInString(left) + utf8.RuneCountInString(beginning)
	if l.isStopWord(left) || slices.Contains(functionWords[l.schema.Searched().Language], left) {
		return letters >= minFunctionSplitLetters
	}
	return letters >= minSplitLetters
}

// mayFollow reports whether the folded word next, which starts with beginning, is a plausible second half.
func (l Lexer) mayFollow(next, left, beginning string) bool {
	letters := utf8.RuneCountInString(left) + utf8.RuneCountInString(beginning)
	return letters >= minFunctionSplitLetters || !l.isStopWord(next)
}

// checkHalves restricts the results of begunHalves, among the anticipated terms of w, to the items in which the
// halves are adjacent. It modifies anticipated.
//
// It runs after the terms have been chosen, when Items is the total of all shards, so every shard applies the
// same limit. A term stays even if none of this store's items passes, so that all shards compute the same scores.
func (e *expander) checkHalves(w *Word, anticipated []Term) error {
	for i := range anticipated {
		t := &anticipated[i]
		halves, isSplit := strings.CutSuffix(t.Term, openMark)
		if !isSplit {
			continue
		}

		stem, beginning, _ := strings.Cut(halves, termSeparator)
		left := strings.TrimSuffix(e.analyzer.Fold(w.Typed), beginning)
		occurs, err := e.mayOccur(left, stem)
		if err != nil {
			return err
		}
		if !occurs {
			t.head = e.derive(t.Term, nil)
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
		adjacent, err := check(candidates, left, beginning)
		if err != nil {
			return err
		}
		t.head = e.derive(t.Term, adjacent)
	}
	return nil
}

// mayOccur reports whether any item may contain the folded word plain itself, and not just its stem. That saves
// reading every item with "these" for the split "thesed" + "a".
func (d *dictionary) mayOccur(plain, stem string) (bool, error) {
	// A word is indexed as a form unless it is a prefix of its stem. With accents, it may have another stem.
	if strings.HasPrefix(stem, plain) {
		return true, nil
	}
	stems, err := d.withBegun(nil, plain, 1)
	if err != nil || len(stems) > 0 {
		return len(stems) > 0, err
	}

	forms, err := d.scan("written", text.FormPrefix(plain)+":", func([]byte) uint64 { return text.Full })
	return len(forms) > 0, err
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
	if len(candidates) <= sampledHalvesItems {
		return d.adjacentHalves(candidates, left, beginning)
	}

	// The sample includes the item that would rank first, where a mistake is the most visible.
	scores := d.index.Stats.Scores(1, text.Full)
	bestFirst := func(a, b text.Posting) int { return cmp.Compare(scores[b.Weight], scores[a.Weight]) }
	sample := samplePostings(candidates, sampledHalvesItems)
	sample[0] = slices.MinFunc(candidates, bestFirst)

	adjacent, err := d.adjacentHalves(sample, left, beginning)
	switch {
	case err != nil:
		return nil, err
	case len(adjacent) == len(sample):
		return candidates, nil
	case len(candidates) <= maxHalvesItems:
		return d.adjacentHalves(candidates, left, beginning)
	}

	// Check the items that would rank first. The others stay only if they are more likely right than wrong.
	d.truncate(api.TruncatedCompletions)
	isMostlyAdjacent := 2*len(adjacent) > len(sample)
	slices.SortStableFunc(candidates, bestFirst)

	adjacent, err = d.adjacentHalves(candidates[:maxHalvesItems], left, beginning)
	if err == nil && isMostlyAdjacent {
		adjacent = append(adjacent, candidates[maxHalvesItems:]...)
	}
	return adjacent, err
}

// samplePostings returns a deterministic sample of size postings. It uses the golden ratio sequence, because
// a fixed stride can coincide with a pattern in the catalogue, such as each product's variants.
func samplePostings(all []text.Posting, size int) []text.Posting {
	const goldenRatio = 0x9E3779B9 // its fractional part, in 32 bits

	sample := make([]text.Posting, size)
	for i := range sample {
		fraction := uint64(uint32(i) * goldenRatio)
		sample[i] = all[fraction*uint64(len(all))>>32]
	}
	return sample
}

// adjacentHalves reads the candidates' items, and returns those in which the halves are adjacent.
func (d *dictionary) adjacentHalves(candidates []text.Posting, left, beginning string) (adjacent []text.Posting, _ error) {
	for _, posting := range candidates {
		attrs, err := d.index.Attrs(posting.Number)
		if err != nil {
			return nil, err
		}
		if d.admitsHalves(attrs, left, beginning) {
			adjacent = append(adjacent, posting)
		}
	}
	return adjacent, nil
}

// admitsHalves reports whether the halves are adjacent in attrs. Once the query has tokenized maxTokenizedBytes, an
// item gets the benefit of the doubt.
func (d *dictionary) admitsHalves(attrs []byte, left, beginning string) bool {
	// The scan sees all attributes, and hidden ones must have no effect.
	if !d.index.Scope.SomeAttributes {
		if result := d.scanHalves(attrs, left, beginning); result != maybeAdjacent {
			return result == clearlyAdjacent
		}
	}

	if d.tokenizedBytes >= maxTokenizedBytes {
		d.truncate(api.TruncatedCompletions)
		return true
	}
	return d.hasAdjacentText(attrs, left, beginning)
}
