package text

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

// Similar is the plain way of a Speller. It finds terms that differ from one word by few typing errors: a letter too much, too few or wrong, or two
// neighbours exchanged. The first letter is always right. It is owned by one goroutine.
type Similar struct {
	word []rune
	most int
	term []rune     // scratch
	rows [3][]uint8 // scratch: the distances of the last three beginnings of term
}

// NewSimilar returns a Similar for word and at most most errors.
func NewSimilar(word string, most int) *Similar {
	s := &Similar{word: []rune(word), most: most}
	for i := range s.rows {
		s.rows[i] = make([]uint8, len(s.word)+1)
	}
	return s
}

// Distance returns the number of errors between the word and term; ok is false if there are too many.
func (s *Similar) Distance(term []byte) (errors int, ok bool) {
	if n := utf8.RuneCount(term); n > len(s.word)+s.most || n < len(s.word)-s.most {
		return 0, false
	}
	s.term = s.term[:0]
	for len(term) > 0 {
		r, n := utf8.DecodeRune(term)
		s.term, term = append(s.term, r), term[n:]
	}
	before, last, now := s.rows[0], s.rows[1], s.rows[2]
	for j := range last {
		last[j] = uint8(j)
	}
	for i, r := range s.term {
		now[0] = uint8(i + 1)
		least := now[0]
		for j, w := range s.word {
			d := last[j]
			if r != w {
				d = min(d, last[j+1], now[j]) + 1
				if i > 0 && j > 0 && r == s.word[j-1] && s.term[i-1] == w {
					d = min(d, before[j-1]+1)
				}
			}
			now[j+1] = d
			least = min(least, d)
		}
		if int(least) > s.most {
			return 0, false
		}
		before, last, now = last, now, before
	}
	errors = int(last[len(s.word)])
	return errors, errors <= s.most
}

func TestSpeller_AgreesWithSimilar(t *testing.T) {
	t.Parallel()
	words := rapid.StringOfN(rapid.RuneFrom([]rune("abé")), 1, 9, -1)
	rapid.Check(t, func(t *rapid.T) {
		word, most := words.Draw(t, "word"), rapid.IntRange(1, 2).Draw(t, "most")
		terms := rapid.SliceOfN(words, 20, 200).Draw(t, "terms")
		if rapid.Bool().Draw(t, "longest") {
			common := strings.Repeat("a", maxWordBytes-utf8.RuneCountInString(word))
			word = common + word
			for i := range terms {
				terms[i] = common + terms[i]
			}
		}
		slices.Sort(terms)
		speller, plain := NewSpeller(word, most), NewSimilar(word, most)
		var letters []rune
		for _, term := range terms {
			var shared int
			letters, shared = Letters(letters, []byte(term))
			got, ok, _ := speller.Next(letters, shared)
			if want, similar := plain.Distance([]byte(term)); ok != similar || ok && got != want {
				t.Fatalf("%q differs by %d errors (%t), want %d (%t)", term, got, ok, want, similar)
			}
		}
	})
}
