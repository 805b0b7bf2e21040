package text

import "unicode/utf8"

// Typos returns how many typing errors a term may differ from a word of n letters.
func Typos(n int) int {
	switch {
	case n < 4:
		return 0
	case n < 8:
		return 1
	}
	return 2
}

// Speller compares the terms of a dictionary with one word. An error is a letter too much, too few or wrong, or two neighbours
// exchanged. Neighbours in a dictionary begin alike, so it keeps what it has computed for the beginning of the last term, and tells
// which beginnings no similar term has. It is owned by one goroutine.
type Speller struct {
	word []rune
	most int
	rows []uint8 // row i has the distances of the first i letters of the last term to each beginning of word
	have int     // the last row that is computed
	dead bool    // no distance in that row is small enough
}

// NewSpeller returns a Speller for word, which is a term, and at most most errors.
func NewSpeller(word string, most int) *Speller {
	s := &Speller{word: []rune(word), most: most}
	width := len(s.word) + 1
	s.rows = make([]uint8, (width+most+1)*width) // the row after len(word)+most letters is always dead
	for i := range s.rows {                      // far from the diagonal, where distances are too large anyway, they stay so
		s.rows[i] = uint8(most + 1)
	}
	for j := range width {
		s.rows[j] = uint8(j)
	}
	return s
}

// Next compares term, whose first shared letters are those of the term before it, with the word. ok says that they differ by few
// enough errors. If dead is above 0, no term that begins with so many letters of this one does.
func (s *Speller) Next(term []rune, shared int) (errors int, ok bool, dead int) {
	if shared < s.have {
		s.have, s.dead = shared, false
	}
	width := len(s.word) + 1
	for !s.dead && s.have < len(term) {
		i, r := s.have, term[s.have]
		last, now := s.rows[i*width:][:width], s.rows[(i+1)*width:][:width]
		now[0] = uint8(i + 1)
		least := now[0]
		for j := max(i-s.most, 0); j < min(i+s.most+1, len(s.word)); j++ {
			d, w := last[j], s.word[j]
			if r != w {
				d = min(d, last[j+1], now[j]) + 1
				if i > 0 && j > 0 && r == s.word[j-1] && term[i-1] == w {
					d = min(d, s.rows[(i-1)*width+j-1]+1)
				}
			}
			now[j+1] = d
			least = min(least, d)
		}
		s.have, s.dead = i+1, int(least) > s.most
	}
	if s.dead {
		return 0, false, s.have
	}
	errors = int(s.rows[s.have*width+width-1])
	return errors, errors <= s.most, 0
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
