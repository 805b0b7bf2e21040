package query

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/text"
)

const (
	// synonymWeight is the weight of a synonym, in text.Full: below the word itself, and above a word that begins with it.
	synonymWeight = 900
	// maxSynonymTerms bounds the terms of all synonyms that one search uses.
	maxSynonymTerms = 128
	// termSeparator joins the terms of a synonym of several words to one DictionaryTerm, which the items with all of them have. No
	// term of an Analyzer contains it.
	termSeparator = " "
)

// withSynonyms adds the synonyms that items have to the terms that match word number i. A synonym of several words of the text
// matches each of them.
func (s *search) withSynonyms(i int, all []DictionaryTerm) ([]DictionaryTerm, error) {
	if s.c.Synonyms == "" {
		return all, nil
	}
	if s.synonyms == nil {
		s.synonyms = s.findSynonyms()
	}
	for _, term := range s.synonyms[i] {
		h, err := s.head(term)
		if err != nil {
			return nil, err
		}
		d := DictionaryTerm{Term: term, Weight: synonymWeight, Items: h.Items, head: h}
		switch at := slices.IndexFunc(all, func(t DictionaryTerm) bool { return t.Term == term }); {
		case h.Items == 0:
		case at < 0:
			all = append(all, d)
		case all[at].Weight < d.Weight:
			all[at] = d
		}
	}
	return all, nil
}

// findSynonyms returns the synonyms of the collection for each word of the text, by its number.
func (s *search) findSynonyms() map[int][]string {
	typed := s.termsOf(s.r.Text)
	var begins [utf8.RuneSelf]bool
	for _, t := range typed {
		if t != "" && t[0] < utf8.RuneSelf {
			begins[t[0]] = true
		}
	}
	found, room := map[int][]string{}, maxSynonymTerms
	for words, others := range s.c.Synonyms.All() {
		if c := words[0] | 0x20; c >= 'a' && c <= 'z' && !begins[c] { // most entries need no stemming
			continue
		}
		from := s.termsOf(words)
		for at := 0; len(from) > 0 && at+len(from) <= len(typed); at++ {
			if !slices.Equal(typed[at:at+len(from)], from) {
				continue
			}
			for _, other := range others {
				to := s.termsOf(other)
				if len(to) > room {
					s.truncate(api.TruncatedSynonyms)
				}
				if len(to) == 0 || len(to) > room {
					continue
				}
				room -= len(to)
				for i := range from {
					found[at+i] = append(found[at+i], strings.Join(to, termSeparator))
				}
			}
		}
	}
	return found
}

func (s *search) termsOf(words string) (terms []string) {
	for _, term := range s.analyzer.Terms(words) {
		terms = append(terms, term)
	}
	return terms
}

// head returns the head of a DictionaryTerm. That of several terms holds the postings of the first one in the items that have all.
func (s *search) head(term string) (text.Head, error) {
	if typed, ok := strings.CutPrefix(term, identifierMark); ok {
		return s.identified(typed)
	}
	first := text.AppendWordTerm(nil, firstTerm(term))
	if firstTerm(term) == term {
		return s.postings.Head(first)
	}
	if h, ok := s.joined[term]; ok {
		return h, nil
	}
	items, err := s.having(term)
	if err != nil {
		return text.Head{}, err
	}
	h, err := s.postings.Head(first)
	if err != nil {
		return text.Head{}, err
	}
	var postings []text.Posting
	err = s.postings.Each(first, h, func(b []byte) error {
		return text.EachPosting(b, func(number uint32, w text.Weight) {
			if items.Has(number) {
				postings = append(postings, text.Posting{Number: number, Weight: w})
			}
		})
	})
	slices.SortFunc(postings, func(a, b text.Posting) int { return cmp.Compare(a.Number, b.Number) })
	return s.join(term, postings), err
}

// having returns the items that have a DictionaryTerm of several terms.
func (s *search) having(term string) (text.Set, error) {
	for _, w := range s.words {
		if i := slices.IndexFunc(w.spacings, func(way spacing) bool { return way.term == term }); i >= 0 {
			return s.havingSpaced(w.spacings[i])
		}
	}

	var words []analysed
	for t := range strings.SplitSeq(term, termSeparator) {
		words = append(words, analysed{term: t, variant: t})
	}
	return s.havingAll(words)
}

// join makes and keeps the head of a DictionaryTerm that the index does not have. The postings are in order.
func (s *search) join(term string, postings []text.Posting) text.Head {
	if s.joined == nil {
		s.joined = map[string]text.Head{}
	}
	s.joined[term] = text.Head{Items: uint32(len(postings)), Newest: text.AppendPostings(nil, postings)}
	return s.joined[term]
}

// firstTerm returns the term by which an item with a DictionaryTerm is scored.
func firstTerm(term string) string {
	if _, ok := text.ParseForm([]byte(term)); ok || strings.HasPrefix(term, identifierMark) {
		return term
	}
	first, _, _ := strings.Cut(term, termSeparator)
	return first
}
