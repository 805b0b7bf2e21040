package text

import "unicode/utf8"

// maxTypos is the highest result of Typos.
const maxTypos = 2

// Typos returns how many typing errors a term may differ from a word of n letters.
func Typos(n int) int {
	switch {
	case n < 4:
		return 0
	case n < 8:
		return 1
	}
	return maxTypos
}

// Speller compares the terms of a dictionary with one word. An error is a letter too much, too few or wrong, or two neighbours
// exchanged. Neighbours in a dictionary begin alike, so it keeps what it has computed for the beginning of the last term, and tells
// which beginnings no similar term has. It is owned by one goroutine.
type Speller struct {
	word  []rune
	ascii [utf8.RuneSelf]uint64 // see places
	most  int
	rows  []spellerRow // row i is for the first i letters of the last term
	have  int          // the last row that is computed
	dead  bool         // no beginning of word is near enough in that row
}

// spellerRow compares a beginning of a term with all beginnings of the word at once. Bit j stands for the first j+1 letters of the word.
type spellerRow struct {
	within [maxTypos + 1]uint64 // by the number of errors: the beginnings that differ by at most so many
	places uint64               // of the last letter of the term
}

// NewSpeller returns a Speller for word, which is a term and so has 1 to 64 letters, and at most most errors, a result of Typos.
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

// places returns a bit for each place at which the word has a letter.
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

// Next compares term, whose first shared letters are those of the term before it, with the word. ok says that they differ by few
// enough errors. If dead is above 0, no term that begins with so many letters of this one does.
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

// Begun returns the length of the shortest beginning of the last term that differs from the word by few enough errors; 0: there is none.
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
	// longer returns the beginnings that have one letter more than those of a row. The empty one has no bit: it differs by as many
	// errors as the row has letters.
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

// Letters replaces letters by those of term, and returns how many of the first ones have stayed.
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
