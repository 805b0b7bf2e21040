package text

import (
	"bytes"
	"slices"
	"unicode/utf8"
)

// Prefixes matches short values, such as brand names, against the words that a user has begun to type. It ignores case
// and accents. A word is a run of letters and digits, and in a script without spaces any character can begin one.
// Prefixes is not safe for concurrent use.
type Prefixes struct {
	typed [][]byte // folded

	// These are scratch space for the words of one value.
	folded []byte
	words  [][]byte
}

// NewPrefixes returns the Prefixes for what a user has typed.
func NewPrefixes(typed string) *Prefixes {
	p := &Prefixes{}
	for start, end := nextRun(typed, 0); start < end; start, end = nextRun(typed, end) {
		p.typed = append(p.typed, appendPlain(nil, typed[start:end]))
	}
	return p
}

// Match reports whether every typed word begins some word of value.
func (p *Prefixes) Match(value string) bool {
	p.folded = p.folded[:0]
	p.words = p.words[:0]
	for start, end := nextRun(value, 0); start < end; start, end = nextRun(value, end) {
		p.addWords(value[start:end])
	}

	for _, typed := range p.typed {
		if !slices.ContainsFunc(p.words, func(word []byte) bool { return bytes.HasPrefix(word, typed) }) {
			return false
		}
	}
	return true
}

// addWords records the rest of run from each place at which a word can begin.
func (p *Prefixes) addWords(run string) {
	afterIdeograph := false
	for at, r := range run {
		class := roleOfAny(r)
		if class == mark {
			continue
		}

		if at == 0 || class == ideograph || afterIdeograph {
			from := len(p.folded)
			p.folded = appendPlain(p.folded, run[at:])
			p.words = append(p.words, p.folded[from:])
		}
		afterIdeograph = class == ideograph
	}
}

// nextRun returns the byte range of the first run of letters and digits in s that begins at or after from. The range
// is empty if there is none.
func nextRun(s string, from int) (start, end int) {
	start = -1
	for at, r := range s[from:] {
		class := roleOfAny(r)
		switch inRun := class == letter || class == ideograph || class == mark && start >= 0; {
		case inRun && start < 0:
			start = from + at
		case !inRun && start >= 0:
			return start, from + at
		}
	}

	if start < 0 {
		return len(s), len(s)
	}
	return start, len(s)
}

// roleOfAny is like role, but also accepts ASCII.
func roleOfAny(r rune) class {
	switch {
	case r >= utf8.RuneSelf:
		return role(r)
	case 'a' <= r && r <= 'z', 'A' <= r && r <= 'Z', '0' <= r && r <= '9':
		return letter
	}
	return none
}
