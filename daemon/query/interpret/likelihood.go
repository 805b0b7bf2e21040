package interpret

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// This file weights single-typo corrections by how likely each is to have produced the input, as in a noisy
// channel model (M. Kernighan et al., 1990). At any position there is one way to omit, double or transpose a
// letter, but twenty-five ways to substitute it. So "chadne" is more likely the start of "chandelier" than of
// "channel".

// Score multipliers for single-typo corrections, relative to text.Full.
const (
	slipShare        = oneTypoWeight
	wrongLetterShare = 560
	// begunDiscount is the small penalty for a completion of a correction. During autocomplete, a completion
	// is as likely to be intended as the correction itself, which would fill the page if the penalty were
	// larger.
	begunDiscount = 10
)

// shareOf returns the score multiplier, relative to text.Full, for term t of the folded word plain.
func shareOf(t *Term, plain string) uint64 {
	if t.Typos == 0 || t.Weight != oneTypoWeight && !t.CompletesCorrection() {
		return t.Weight
	}

	written, share := t.Term, uint64(wrongLetterShare)
	if form, isForm := text.ParseForm([]byte(written)); isForm {
		written = string(form.Text)
	}
	if isSlip([]rune(plain), []rune(written)) {
		share = slipShare
	}
	if t.CompletesCorrection() {
		share -= begunDiscount
	}
	return share
}

// isSlip reports whether typed omits, doubles or transposes letters of word. Either may be shorter than the
// other, because word may be a stem and typed a prefix.
func isSlip(typed, word []rune) bool {
	agree := func(a, b []rune) bool { return slices.Equal(a[:min(len(a), len(b))], b[:min(len(a), len(b))]) }
	for i := range min(len(typed), len(word)) {
		if typed[i] == word[i] {
			continue
		}

		lacks := i+1 < len(word) && agree(typed[i:], word[i+1:])
		doubles := i > 0 && typed[i] == typed[i-1] && agree(typed[i+1:], word[i:])
		swaps := i+1 < min(len(typed), len(word)) && typed[i] == word[i+1] && typed[i+1] == word[i] && agree(typed[i+2:], word[i+2:])
		return lacks || doubles || swaps
	}
	return true // The typo is in an ending, which the stem does not show.
}
