package text

import (
	"bytes"
	"slices"
	"unicode/utf8"
)

// Prefixes matches short values, such as brand names, against the words that a user has begun to type. It ignores case
// and accents. A word is a run of letters and digits, and in a script without spaces any character can begin one. Like a
// search, it also matches words that are written as one, so levis finds Levi's, and the other way round.
// Prefixes is not safe for concurrent use.
type Prefixes struct {
	typed  [][]byte // folded
	joined []byte   // all of typed as one word

	// characters caches the folded forms of characters in scripts without spaces, each of which is folded on its own.
	characters map[rune][]byte

	// These are scratch space for one text.
	folded []byte // its words, joined
	starts []int  // the offsets in folded at which a word can begin
}

// NewPrefixes returns the Prefixes for what a user has typed.
func NewPrefixes(typed string) *Prefixes {
	p := &Prefixes{characters: map[rune][]byte{}}
	for start, end := nextRun(typed, 0); start < end; start, end = nextRun(typed, end) {
		p.fold(typed[start:end])
		p.typed = append(p.typed, bytes.Clone(p.folded))
	}

	p.fold(typed)
	p.joined = bytes.Clone(p.folded)
	return p
}

// Match reports whether every typed word begins some word of value.
func (p *Prefixes) Match(value string) bool {
	if len(p.typed) == 0 {
		return true
	}

	p.fold(value)
	isAbsent := func(typed []byte) bool { return !p.beginsWord(typed) }
	return !slices.ContainsFunc(p.typed, isAbsent) || len(p.typed) > 1 && p.beginsWord(p.joined)
}

// beginsWord reports whether the last folded text continues with typed from the start of one of its words.
func (p *Prefixes) beginsWord(typed []byte) bool {
	return slices.ContainsFunc(p.starts, func(start int) bool { return bytes.HasPrefix(p.folded[start:], typed) })
}

// fold sets p.folded and p.starts for text.
func (p *Prefixes) fold(text string) {
	p.folded = p.folded[:0]
	p.starts = p.starts[:0]
	for start, end := nextRun(text, 0); start < end; start, end = nextRun(text, end) {
		// Two numbers do not make one: 15 must not find 1.5.
		if n := len(p.folded); n > 0 && isDigit(p.folded[n-1]) && isDigit(text[start]) {
			p.folded = append(p.folded, ' ')
		}
		p.foldRun(text[start:end])
	}
}

// foldRun splits run at each place where a word can begin, and adds the parts.
func (p *Prefixes) foldRun(run string) {
	from, afterIdeograph := 0, false
	for at, r := range run {
		class := roleOfAny(r)
		if class == mark {
			continue
		}

		if at > 0 && (class == ideograph || afterIdeograph) {
			p.addPart(run[from:at])
			from = at
		}
		afterIdeograph = class == ideograph
	}
	p.addPart(run[from:])
}

// addPart folds a word, or one character of a script without spaces.
func (p *Prefixes) addPart(part string) {
	p.starts = append(p.starts, len(p.folded))

	r, size := utf8.DecodeRuneInString(part)
	if size < len(part) {
		p.folded = appendPlain(p.folded, part)
		return
	}

	folded, isKnown := p.characters[r]
	if !isKnown {
		folded = appendPlain(nil, part)
		p.characters[r] = folded
	}
	p.folded = append(p.folded, folded...)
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
