package interpret

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/text"
)

// This file weighs the corrections with one typo by how likely each is to have caused what was typed, as a noisy-channel model does (M.
// Kernighan et al., 1990). A word has one way to lose, double or swap the letter at a place, and twenty-five ways to get a wrong one. So
// "chadne" is more likely the beginning of "chandelier" than that of "channel".

// The shares of the score that such corrections give, in text.Full.
const (
	slipShare        = oneTypoWeight
	wrongLetterShare = 560
	// begunDiscount is all that a longer word loses. While a word is typed, the words that a correction begins are as likely meant as the
	// correction itself, and with any real distance between them the latter would fill the page.
	begunDiscount = 10
)

// shareOf returns the share of the score that a term of a folded word gives, in text.Full.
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

// isSlip reports whether typed lacks a letter of a word, doubles one, or swaps two. Either may end before the other: the word may be a
// stem, and typed a beginning.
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
