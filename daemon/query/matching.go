package query

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/text"
)

const (
	// joinedWeight is the weight of a word that is joined in the item and divided in the text, or the reverse, in text.Full.
	joinedWeight = 900
	// dividedWeight is that of an item that has both halves of an unknown word, wherever they are.
	dividedWeight = 500
	// maxDividedBytes bounds the words that are divided.
	maxDividedBytes = 32
)

// matchingWord returns the terms that match word number i of the text: at most so many longer ones.
func (s *search) matchingWord(i, longer int) ([]DictionaryTerm, error) {
	word, term, last := s.words[i].word, s.words[i].terms[0].term, i == len(s.words)-1
	if s.c.Analysis == text.Version1 {
		return s.matching(word, term, last, longer)
	}
	plain, unspaced := s.analyzer.Fold(word), text.Unspaced(word)
	var all []DictionaryTerm
	for t, weight := range s.equivalents(i) {
		h, err := s.postings.Head(text.AppendWordTerm(nil, t))
		if err != nil {
			return nil, err
		}
		if h.Items > 0 {
			all = append(all, DictionaryTerm{Term: t, Weight: weight, Items: h.Items, head: h})
		}
	}
	if last {
		var err error
		all, err = s.withBegun(all, plain, longer)
		if err != nil {
			return nil, err
		}
	}
	if unspaced {
		return all, nil
	}
	forms, err := s.forms(plain, last, longer)
	all = append(all, forms...)
	if err != nil {
		return nil, err
	}
	for _, spaced := range s.words[i].spacings {
		h, err := s.head(spaced.term)
		if err != nil {
			return nil, err
		}
		if h.Items > 0 {
			all = append(all, DictionaryTerm{Term: spaced.term, Weight: joinedWeight, Items: h.Items, head: h})
		}
	}
	if len(all) > 0 {
		corrected, err := s.likelier(plain, all, last)
		return append(all, corrected...), err
	}
	if text.HasDigit(plain) { // 2025 is not a misspelt 2024
		return nil, nil
	}

	all, err = s.divided(plain)
	if err != nil {
		return nil, err
	}
	corrected, err := s.similar(plain, term, text.Typos(utf8.RuneCountInString(plain)), last)
	return append(all, corrected...), err
}

// equivalents returns the terms that stand for word number i of the text, with their weights.
func (s *search) equivalents(i int) map[string]uint64 {
	word, weights := s.words[i].word, map[string]uint64{}
	for first := max(i-text.MaxJoined+1, 0); first <= i; first++ {
		for end := max(i+1, first+2); end <= min(first+text.MaxJoined, len(s.words)); end++ {
			joined, ok := s.joinedWords(s.words[first:end])
			if !ok {
				continue
			}
			// The stem of "chair" and "red" joined is "chair", which says nothing of red.
			if term := s.analyzer.Term(joined); term != s.analyzer.Term(s.words[first].word) {
				weights[term] = joinedWeight
			}
		}
	}
	if s.index.Left > 0 { // the walk may not have reached all items that version 1 has indexed
		for whole, term := range text.NewAnalyzer(s.c.Searched().Language).Terms(s.r.Text) {
			if whole == word || text.Unspaced(word) && strings.Contains(whole, word) || whole == strings.TrimRight(word, "#+") {
				weights[term] = text.Full
			}
		}
	}
	if variant := s.analyzer.Variant(word); variant != "" {
		weights[variant] = text.Full
	}
	weights[s.words[i].terms[0].term] = text.Full
	return weights
}

// joinedWords returns neighbours in the text as one word, if an item may have them so: any two, and more if they look like a part
// number or an abbreviation, or have hyphens between them.
func (s *search) joinedWords(words []queryWord) (joined string, ok bool) {
	parts := make([]string, len(words))
	digits, short, endsInDigit := false, true, false
	for i, w := range words {
		plain := s.analyzer.Fold(w.word)
		parts[i] = w.word
		if text.Unspaced(w.word) {
			return "", false
		}
		if endsInDigit && text.HasDigit(plain[:1]) { // "20 25" and "2.5" are two numbers
			before := parts[i-1]
			if !strings.Contains(s.r.Text, before+"-"+w.word) && (len(plain) != 3 || !strings.Contains(s.r.Text, before+","+w.word)) {
				return "", false
			}
		}
		digits, short, endsInDigit = digits || text.HasDigit(plain), short && len(plain) == 1, text.HasDigit(plain[len(plain)-1:])
	}
	return strings.Join(parts, ""), len(parts) == 2 || digits || short || strings.Contains(s.r.Text, strings.Join(parts, "-"))
}

// forms returns the terms of joined words that equal a folded word. For the last word it also returns at most most forms that
// begin with it: a stem may be shorter than what was typed so far.
func (s *search) forms(plain string, last bool, most int) ([]DictionaryTerm, error) {
	if utf8.RuneCountInString(plain) == 1 { // ordinary terms cover every first letter
		return nil, nil
	}
	kind, prefix := "joined", text.JoinedPrefix(plain)
	if last {
		kind, prefix = "forms", text.FormPrefix(plain)
	}
	all, err := s.dictionary(kind, prefix, func(t []byte) uint64 {
		switch f, _ := text.ParseForm(t); {
		case len(f.Text) == len(plain) && f.Joined:
			return joinedWeight
		case len(f.Text) == len(plain) || f.Covered >= len(plain): // the item has an ordinary term that matches
			return 0
		}
		return beginsWeight
	})
	return slices.Clone(all[:min(len(all), most)]), err
}

// divided returns a correction for each way to cut a folded word without digits in two words that an item has. Only names are indexed with their
// neighbouring words joined, so this is how "starwars" finds a description.
func (s *search) divided(plain string) (all []DictionaryTerm, err error) {
	if len(plain) > maxDividedBytes {
		return nil, nil
	}
cuts:
	for at := range plain {
		left, right := plain[:at], plain[at:]
		if min(utf8.RuneCountInString(left), utf8.RuneCountInString(right)) < 2 {
			continue
		}
		halves := []string{left, right}
		for i, half := range halves {
			halves[i] = s.analyzer.Term(half)
			h, err := s.postings.Head(text.AppendWordTerm(nil, halves[i]))
			if err != nil {
				return nil, err
			}
			if h.Items == 0 {
				continue cuts
			}
		}
		term := strings.Join(halves, termSeparator)
		h, err := s.head(term)
		if err != nil {
			return nil, err
		}
		if h.Items > 0 && !hasTerm(all, term) {
			all = append(all, DictionaryTerm{Term: term, Typos: 1, Weight: dividedWeight, Items: h.Items, head: h})
		}
	}
	return all, nil
}

// onlySymbols reports whether the text has no word although it is not blank. Then nothing matches it.
func (s *search) onlySymbols() bool {
	return s.c.Analysis >= text.Version2 && len(s.words) == 0 && len(s.r.Vector) == 0 && strings.TrimSpace(s.r.Text) != ""
}
