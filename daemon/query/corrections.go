package query

import (
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/text"
)

// requestScan bounds the terms of the dictionary that a search compares with all its unknown words; similarScan bounds those with
// one first letter. They count terms and not time, so every member stops at the same term.
const requestScan = 400_000

// unknown is a term that no item has, and how many typing errors it may have.
type unknown struct {
	term  string
	typos int
}

// spelling is what a search has found for its unknown words.
type spelling struct {
	similar map[unknown][]DictionaryTerm
	scanned int
}

// similar returns at most most terms that differ from term by at most so many typing errors and have its first letter. The first
// call looks for all unknown words of the text, in one pass for each first letter.
func (s *search) similar(term string, typos, most int) ([]DictionaryTerm, error) {
	if s.r.NoTypos {
		return nil, nil
	}
	asked := unknown{term, typos}
	if found, ok := s.spelling.similar[asked]; ok {
		return slices.Clone(found), nil
	}
	words := []unknown{asked}
	if s.spelling.similar == nil {
		s.spelling.similar = map[unknown][]DictionaryTerm{}
		for word, term := range s.analyzer.Terms(s.r.Text) {
			u := unknown{term, text.Typos(utf8.RuneCountInString(text.Fold(word)))}
			if u.typos == 0 || slices.Contains(words, u) {
				continue
			}
			h, err := s.postings.Head(text.AppendWordTerm(nil, term))
			if err != nil {
				return nil, err
			}
			if h.Items == 0 {
				words = append(words, u)
			}
		}
	}
	byLetter := map[string][]unknown{}
	for _, u := range words {
		_, n := utf8.DecodeRuneInString(u.term)
		byLetter[u.term[:n]] = append(byLetter[u.term[:n]], u)
	}
	for i, letter := range slices.Sorted(maps.Keys(byLetter)) {
		share := (requestScan - s.spelling.scanned) / (len(byLetter) - i)
		if err := s.spell(letter, byLetter[letter], min(share, similarScan), most); err != nil {
			return nil, err
		}
	}
	return slices.Clone(s.spelling.similar[asked]), nil
}

// spell finds the terms that are similar to words, which begin with letter. It compares at most scan terms, and skips those whose
// beginning is too far from every word.
func (s *search) spell(letter string, words []unknown, scan, most int) error {
	spellers := make([]*text.Speller, len(words))
	for i, u := range words {
		spellers[i], s.spelling.similar[u] = text.NewSpeller(u.term, u.typos), nil
	}
	if scan <= 0 {
		return nil
	}
	var letters []rune
	return s.postings.Walk(text.AppendWordTerm(nil, letter), func(indexed []byte, head func() (text.Head, error)) (skip int, more bool, err error) {
		term, _ := text.Word(indexed)
		var shared int
		letters, shared = text.Letters(letters, term)
		hopeless := 0 // so many letters of the term rule out all words; more than it has: none do
		for i, speller := range spellers {
			typos, ok, dead := speller.Next(letters, shared)
			if dead == 0 {
				dead = len(letters) + 1
			}
			hopeless = max(hopeless, dead)
			if !ok {
				continue
			}
			h, err := head()
			if err != nil {
				return 0, false, fmt.Errorf("read term %q: %w", term, err)
			}
			d := DictionaryTerm{Term: string(term), Typos: typos, Weight: twoTyposWeight, Items: h.Items, head: h}
			if typos == 1 {
				d.Weight = oneTypoWeight
			}
			all := s.spelling.similar[words[i]]
			if at, _ := slices.BinarySearchFunc(all, d, DictionaryTerm.compare); at < most && h.Items > 0 {
				d.head.Newest = slices.Clone(h.Newest)
				s.spelling.similar[words[i]] = slices.Insert(all[:min(len(all), most-1)], at, d)
			}
		}
		if hopeless <= len(letters) {
			skip = len(indexed) - len(term)
			for _, r := range letters[:hopeless] {
				skip += utf8.RuneLen(r)
			}
		}
		s.spelling.scanned++
		scan--
		return skip, scan > 0, nil
	})
}

// permitted returns the terms for a word without corrections, if the request has switched them off or has the word in quotes.
func (s *search) permitted(word string, terms []DictionaryTerm) []DictionaryTerm {
	if !s.r.NoTypos && !s.quoted[word] {
		return terms
	}
	return slices.DeleteFunc(terms, func(t DictionaryTerm) bool { return t.Typos > 0 })
}
