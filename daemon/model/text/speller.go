package text

import "unicode/utf8"

// maxTypos is the maximum number of typos allowed in any word.
const maxTypos = 2

// Typos returns the number of typos allowed in a word of n letters.
func Typos(n int) int {
	switch {
	case n < 4:
		return 0
	case n < 8:
		return 1
	}
	return maxTypos
}

// Speller is a bit-parallel Levenshtein automaton that compares dictionary terms with one word. An edit is an
// insertion, a deletion, a substitution or an adjacent transposition. Consecutive terms share prefixes, so it
// reuses the state computed for the previous term, and reports prefixes that cannot lead to a match. It is
// not safe for concurrent use.
type Speller struct {
	word  []rune
	ascii [utf8.RuneSelf]uint64 // see places
	most  int
	rows  []spellerRow // row i is for the first i letters of the last term
	have  int          // index of the last computed row
	dead  bool         // no prefix of word is close enough in that row
}

// spellerRow compares one term prefix with all prefixes of the word at once. Bit j represents the word's
// first j+1 letters.
type spellerRow struct {
	within [maxTypos + 1]uint64 // within[k] holds the prefixes within k edits
	places uint64               // positions of the term's last letter in the word
}

// NewSpeller returns a Speller for word, a term of 1 to 64 letters. most is the maximum edit distance, as
// returned by Typos.
func NewSpeller(word string, most int) *Speller {
	s := &Speller{word: []rune(word), most: most}
	for j, r := range s.word {
		if r < utf8.RuneSelf {
			s.ascii[r] |= 1 << j
		}
	}
	s.rows = make([]spellerRow, len(s.word)+most+2) // the row after len(word)+most letters is always dead
	s.rows[0].within = [...]uint64{0, 0b1, 0b11}
	return s
}

// places returns a bitmap of the positions of letter in the word.
func (s *Speller) places(letter rune) (set uint64) {
	if letter < utf8.RuneSelf {
		return s.ascii[letter]
	}
	for j, r := range s.word {
		if r == letter {
			set |= 1 << j
		}
	}
	return set
}

// Next compares term with the word. shared is the length of its common prefix with the previous term. ok
// reports whether it is within the maximum edit distance. If dead is positive, no term that starts with
// term[:dead] can match.
func (s *Speller) Next(term []rune, shared int) (errors int, ok bool, dead int) {
	if shared < s.have {
		s.have, s.dead = shared, false
	}
	for !s.dead && s.have < len(term) {
		s.step(term[s.have])
	}
	if s.dead {
		return 0, false, s.have
	}
	for errors, within := range s.rows[s.have].within[:s.most+1] {
		if within>>uint(len(s.word)-1)&1 == 1 {
			return errors, true, 0
		}
	}
	return 0, false, 0
}

// Begun returns the length of the last term's shortest prefix that is within the maximum edit distance of the
// word, or 0 if there is none.
func (s *Speller) Begun() int {
	for letters := max(len(s.word)-s.most, 1); letters <= s.have; letters++ {
		if s.rows[letters].within[s.most]>>uint(len(s.word)-1)&1 == 1 {
			return letters
		}
	}
	return 0
}

// step computes the next row.
func (s *Speller) step(letter rune) {
	i := s.have
	before, last, now := &s.rows[max(i-1, 0)], &s.rows[i], &s.rows[i+1]
	// longer extends each of a row's prefixes by one letter. The empty prefix has no bit: its distance equals
	// the row's length.
	longer := func(r *spellerRow, letters, errors int) uint64 {
		return r.within[errors]<<1 | uint64(letters-errors-1)>>63
	}
	now.places = s.places(letter)
	now.within[0] = longer(last, i, 0) & now.places
	for e := 1; e <= s.most; e++ {
		right, wrong, extra, missing := longer(last, i, e)&now.places, longer(last, i, e-1), last.within[e-1], longer(now, i+1, e-1)
		exchanged := (longer(before, i-1, e-1) & now.places) << 1 & last.places
		now.within[e] = right | wrong | extra | missing | exchanged
	}
	s.have = i + 1
	s.dead = s.have > s.most && now.within[s.most]&(1<<len(s.word)-1) == 0
}

// Letters decodes term into letters, reusing the slice, and returns the length of the prefix that is
// unchanged.
func Letters(letters []rune, term []byte) (now []rune, shared int) {
	now = letters[:0]
	for len(term) > 0 {
		r, n := rune(term[0]), 1
		if r >= utf8.RuneSelf {
			r, n = utf8.DecodeRune(term)
		}
		if shared == len(now) && shared < len(letters) && letters[shared] == r {
			shared++
		}
		now, term = append(now, r), term[n:]
	}
	return now, shared
}
