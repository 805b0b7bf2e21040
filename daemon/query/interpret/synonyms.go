package interpret

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// maxSynonymTerms bounds the terms of all synonyms that one search uses.
const maxSynonymTerms = 128

// withSynonyms adds word i's indexed synonyms to all. A synonym for a multi-word expression matches each of
// its words.
func (e *expander) withSynonyms(i int, all []Term) ([]Term, error) {
	if e.schema.Synonyms == "" {
		return all, nil
	}
	if e.synonyms == nil {
		e.synonyms = e.findSynonyms()
	}

	for _, term := range e.synonyms[i] {
		h, err := e.head(term)
		if err != nil {
			return nil, err
		}

		switch at := slices.IndexFunc(all, func(t Term) bool { return t.Term == term }); {
		case h.Items == 0:
		case at < 0:
			all = append(all, found(term, h, synonymWeight))
		case all[at].Weight < synonymWeight:
			all[at] = found(term, h, synonymWeight)
		}
	}
	return all, nil
}

// withCorrectedSynonyms adds the synonyms of the words that are one typo away from the folded word plain. The index alone
// cannot provide these corrections, because such a word may occur in no item.
func (e *expander) withCorrectedSynonyms(plain string, all []Term) ([]Term, error) {
	typed := []rune(plain)
	if e.schema.Synonyms == "" || e.noTypos || text.Typos(len(typed)) == 0 {
		return all, nil
	}

	speller, room := text.NewSpeller(plain, 1), maxSynonymTerms
	for word, others := range e.schema.Synonyms.All() {
		if c := word[0] | 0x20; c >= 'a' && c <= 'z' && c != plain[0] { // Most entries need no folding.
			continue
		}

		letters := []rune(e.analyzer.Fold(word))
		typos, isSimilar, _ := speller.Next(letters, 0)
		if !isSimilar || typos == 0 || letters[0] != typed[0] {
			continue
		}

		for _, term := range e.fitting(others, &room) {
			h, err := e.head(term)
			if err != nil {
				return nil, err
			}
			if h.Items > 0 && !hasTerm(all, term) {
				all = append(all, Term{Term: term, Typos: 1, Weight: synonymTypoWeight, Items: h.Items, head: h})
			}
		}
	}
	return all, nil
}

// findSynonyms returns the collection's synonyms for each query word, keyed by word position.
func (e *expander) findSynonyms() map[int][]string {
	typed := make([]string, len(e.words))
	for i, w := range e.words {
		typed[i] = w.term
	}
	var begins [utf8.RuneSelf]bool
	for _, t := range typed {
		if t != "" && t[0] < utf8.RuneSelf {
			begins[t[0]] = true
		}
	}

	synonyms, room := map[int][]string{}, maxSynonymTerms
	for words, others := range e.schema.Synonyms.All() {
		if c := words[0] | 0x20; c >= 'a' && c <= 'z' && !begins[c] { // Most entries need no stemming.
			continue
		}
		from := e.terms(e.analyzer, words)
		for at := 0; len(from) > 0 && at+len(from) <= len(typed); at++ {
			if !slices.Equal(typed[at:at+len(from)], from) {
				continue
			}
			for _, synonym := range e.fitting(others, &room) {
				for i := range from {
					synonyms[at+i] = append(synonyms[at+i], synonym)
				}
			}
		}
	}
	return synonyms
}

// fitting returns a Term.Term for each synonym that fits in the remaining term budget, room.
func (e *expander) fitting(synonyms []string, room *int) (all []string) {
	for _, synonym := range synonyms {
		terms := e.terms(e.analyzer, synonym)
		if len(terms) > *room {
			e.truncate(api.TruncatedSynonyms)
		} else if len(terms) > 0 {
			*room -= len(terms)
			all = append(all, strings.Join(terms, termSeparator))
			for _, former := range e.analyzers[1:] {
				all = append(all, strings.Join(e.terms(former, synonym), termSeparator))
			}
		}
	}
	return all
}

// terms analyzes words with a and returns the terms.
func (e *expander) terms(a *text.Analyzer, words string) (terms []string) {
	for w := range NewLexer(e.schema, a).wordsIn(words) {
		terms = append(terms, w.term)
	}
	return terms
}
