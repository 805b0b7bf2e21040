package query

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/postings"
	"github.com/tidaldb/tidal/daemon/text"
)

const (
	// The weights of matches that are not exact, in text.Full.
	beginsWeight   = 800
	oneTypoWeight  = 600
	twoTyposWeight = 300

	// Single errors that are less likely than those with oneTypoWeight: in the first letter, and together with another ending.
	firstLetterWeight, stemTypoWeight = 450, 400
	// begunTypoWeight is that of a word whose beginning differs by one error.
	begunTypoWeight = 350

	// Bounds on how many terms of the dictionary are read to complete or correct a word, and how many of those are used.
	completionScan, completions = 1_000, 2_000 // stems and forms: all that are read, or a rare word would vanish
	similars, begunSimilars     = 20, 50
	// dictionaryTermBytes is the size of a DictionaryTerm.
	dictionaryTermBytes = 96
)

// DictionaryTerm is a term of the dictionary that matches a word of a text.
type DictionaryTerm struct {
	Term   string `json:"Term"` // of an Analyzer
	Typos  int    `json:"Typos"`
	Weight uint64 `json:"Weight"` // in text.Full: of the term itself, text.Full
	Items  uint32 `json:"Items"`  // that have the term
	// Rival marks the kinds of corrections that may be searched although a few items have the word. A shard that lacks the word also
	// reports other kinds.
	Rival bool `json:"Rival,omitempty"`

	head text.Head // in this store
}

// terms returns the terms that match word number i of the text.
func (s *search) terms(i int) (all []DictionaryTerm, err error) {
	if s.r.Common == nil {
		all, err = s.possibleTerms(i, completions)
		return chosen(all, &s.truncated), err
	}
	if len(s.r.Common.Words) != len(s.words) {
		return nil, fmt.Errorf("statistics of %d words for a text of %d", len(s.r.Common.Words), len(s.words))
	}
	all = slices.Clone(s.r.Common.Words[i])
	for i := range all {
		if all[i].head, err = s.head(all[i].Term); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// possibleTerms returns the terms of this store that match word number i of the text, with at most so many longer ones.
func (s *search) possibleTerms(i, longer int) ([]DictionaryTerm, error) {
	all, err := s.matchingWord(i, longer)
	if err == nil {
		all, err = s.withSynonyms(i, all)
	}
	if err != nil {
		return nil, err
	}
	return s.withIdentifiers(i, all)
}

// matching returns the terms that match a word in version 1: its own term; for the last word also at most longer ones that begin
// with it; and if there is none, those that differ by few typos.
func (s *search) matching(word, term string, last bool, longer int) (all []DictionaryTerm, err error) {
	h, err := s.postings.Head(text.AppendWordTerm(nil, term))
	if err != nil {
		return nil, err
	}
	if h.Items > 0 {
		all = append(all, DictionaryTerm{Term: term, Weight: text.Full, Items: h.Items, head: h})
	}
	if last {
		if all, err = s.withBegun(all, text.Fold(word), longer); err != nil {
			return nil, err
		}
	}
	if len(all) > 0 {
		return all, nil
	}
	return s.similar(term, term, text.Typos(utf8.RuneCountInString(text.Fold(word))), false)
}

// withBegun adds to all at most most other terms that begin with prefix, those of more items first.
func (s *search) withBegun(all []DictionaryTerm, prefix string, most int) ([]DictionaryTerm, error) {
	begun, err := s.dictionary("begun", prefix, func([]byte) uint64 { return beginsWeight })
	known := len(all)
	all = slices.Grow(all, len(begun))
next:
	for i := 0; i < len(begun) && len(all)-known < most; i++ {
		for j := range known {
			if all[j].Term == begun[i].Term {
				continue next
			}
		}
		all = append(all, begun[i])
	}
	return all, err
}

// dictionary returns those of the first completionScan terms that begin with prefix to which weigh gives a weight above 0, in
// the order of DictionaryTerm.compare. Searches share the result: kind and prefix determine weigh, and callers change nothing.
func (s *search) dictionary(kind, prefix string, weigh func(term []byte) uint64) ([]DictionaryTerm, error) {
	key := text.AppendWordTerm(nil, prefix)
	type listed struct {
		terms []DictionaryTerm
		cut   bool
	}
	l, err := postings.Remember(s.postings, kind, key, func() (_ listed, size int, err error) {
		var all []DictionaryTerm
		scan := completionScan
		err = s.postings.Terms(key, func(indexed []byte, head func() (text.Head, error)) (bool, error) {
			scan--
			if scan < 0 {
				return false, nil
			}
			term, _ := text.Word(indexed)
			if weight := weigh(term); weight > 0 {
				h, err := head()
				if err != nil {
					return false, fmt.Errorf("read term %q: %w", term, err)
				}
				if h.Items > 0 { // the first version left records of terms that no item has
					h.Newest = slices.Clone(h.Newest)
					all = append(all, DictionaryTerm{Term: string(term), Weight: weight, Items: h.Items, head: h})
					size += len(term) + h.Size()
				}
			}
			return true, nil
		})
		slices.SortFunc(all, DictionaryTerm.compare)
		return listed{all, scan < 0}, size + cap(all)*dictionaryTermBytes, err
	})
	if l.cut {
		s.truncate(api.TruncatedCompletions)
	}
	return l.terms, err
}

// compare orders terms that match a word: those with fewer typos first, then the word's own term, then those of more items.
func (t DictionaryTerm) compare(o DictionaryTerm) int {
	if order := cmp.Or(cmp.Compare(t.Typos, o.Typos), cmp.Compare(o.Weight, t.Weight), cmp.Compare(o.Items, t.Items)); order != 0 {
		return order
	}
	return strings.Compare(t.Term, o.Term)
}

// chosen returns those of the terms that match a word which are searched: the word's own term, the most frequent ones that begin
// with it, and corrections that are far more frequent. If there are only corrections, it returns those with the likeliest kind of
// typo, and the words that these begin. It notes in t if there are too many.
func chosen(all []DictionaryTerm, t *Truncated) []DictionaryTerm {
	slices.SortFunc(all, DictionaryTerm.compare)
	first := func(terms []DictionaryTerm, most int, what string) []DictionaryTerm {
		if len(terms) > most {
			t.Add(what)
		}
		return terms[:min(len(terms), most)]
	}

	corrected := slices.IndexFunc(all, func(m DictionaryTerm) bool { return m.Typos > 0 })
	if corrected < 0 {
		return first(all, completions+1, api.TruncatedCompletions)
	}
	exact, others := all[:corrected], all[corrected:]
	if items := postingsOf(exact); items > 0 {
		others = slices.DeleteFunc(others, func(m DictionaryTerm) bool {
			return !m.Rival || items > doubtfulItems || int(m.Items) < likelierFactor*items
		})
	}

	var likeliest uint64 // Each shard has stopped at its own likeliest kind.
	var whole, begun []DictionaryTerm
	for _, m := range others {
		if m.Weight != dividedWeight {
			likeliest = max(likeliest, m.Weight)
		}
		if m.Weight == begunTypoWeight {
			begun = append(begun, m)
		} else if m.Weight == likeliest || m.Weight == dividedWeight {
			whole = append(whole, m)
		}
	}
	return slices.Concat(first(exact, completions+1, api.TruncatedCompletions), first(whole, similars, api.TruncatedCorrections),
		first(begun, begunSimilars, api.TruncatedCorrections))
}

// written returns a word of an item whose term is term, in lower case; the term itself if there is none.
func (s *search) written(attrs []byte, term string) string {
	if typed, ok := strings.CutPrefix(term, identifierMark); ok {
		return typed
	}
	if first, rest, several := strings.Cut(term, termSeparator); several {
		return s.written(attrs, first) + " " + s.written(attrs, rest)
	}
	for value := range s.c.Texts(attrs) {
		if s.c.Analysis == text.Version1 {
			for word, t := range s.analyzer.Terms(value) {
				if t == term {
					return text.Fold(word)
				}
			}
		} else if term[0] >= 'a' && term[0] <= 'z' { // no form, and of no script without spaces
			var first initials
			first[term[0]] = true
			s.scratch = s.appendPossible(s.scratch[:0], value, &first)
			for _, w := range s.scratch {
				if w.term == term || w.variant == term {
					return text.Fold(w.word)
				}
			}
		} else if places := s.analyzer.Find(value, term); len(places) > 0 {
			return text.Fold(value[places[0][0]:places[0][1]])
		}
	}
	return term
}

// correction returns the words that were found instead of w, as the first item that has each writes it.
func (s *search) correction(w queryWord) (Correction, error) {
	c := Correction{Word: w.word}
	for i, m := range w.terms {
		if i == similars || m.begun && !w.terms[0].begun { // What a corrected word begins is no further correction.
			break
		}
		since := uint64(math.MaxUint64)
		first, err := s.firstItem(m.term)
		if err != nil {
			return c, err
		}
		shown := m.term
		if id := s.table.ID(first); id != "" {
			doc, _, err := document(s.view, s.c.ID, id)
			if err != nil {
				return c, err
			}
			shown, since = s.written(doc.Attrs, m.term), doc.Created
		}
		c.Terms, c.Since = append(c.Terms, shown), append(c.Since, since)
	}
	if s.r.Common == nil {
		c.Distinct()
	}
	return c, nil
}

// firstItem returns the lowest number of an item that has a DictionaryTerm; 0: there is none.
func (s *search) firstItem(term string) (uint32, error) {
	key := text.AppendWordTerm(nil, term)
	find := func() (first uint32, _ int, _ error) {
		h, err := s.head(term)
		if err != nil {
			return 0, 0, err
		}
		err = s.postings.Each(key, h, func(b []byte) error {
			return text.EachPosting(b, func(number uint32, _ text.Weight) {
				if first == 0 || number < first {
					first = number
				}
			})
		})
		return first, 0, err
	}
	if firstTerm(term) != term { // it depends on several terms of the index
		first, _, err := find()
		return first, err
	}
	return postings.Remember(s.postings, "first item", key, find)
}

// Distinct leaves out terms that are there before.
func (c *Correction) Distinct() {
	n := 0
	for i, t := range c.Terms {
		if !slices.Contains(c.Terms[:n], t) {
			c.Terms[n], c.Since[n] = t, c.Since[i]
			n++
		}
	}
	c.Terms, c.Since = c.Terms[:n], c.Since[:n]
}

// explain returns the parts of the score of c, an item with these attributes.
func (s *search) explain(c candidate, attrs []byte) (*TextExplanation, error) {
	record, _, err := s.view.Get(entity.AppendTermsKey(nil, s.c.ID, c.number))
	if err != nil {
		return nil, err
	}
	terms, err := text.DecodeTerms(nil, record)
	if err != nil {
		return nil, err
	}
	weights := make(map[string]text.Weight, len(terms))
	for _, t := range terms {
		if word, ok := text.Word(t.Text); ok {
			weights[string(word)] = t.Weight
		}
	}
	e := &TextExplanation{Popularity: float64(c.score-uint64(c.text)) / text.ScoreUnit}
	for _, w := range s.words {
		best, score := match{}, uint32(0)
		for _, m := range w.terms {
			weight, ok := weights[firstTerm(m.term)]
			if strings.HasPrefix(m.term, identifierMark) {
				err := text.EachPosting(s.joined[m.term].Newest, func(number uint32, w text.Weight) {
					weight, ok = w, ok || number == c.number
				})
				if err != nil {
					return nil, err
				}
			}
			if ok {
				if n := m.adds[weight] - text.OneWord; n > score {
					best, score = m, n
				}
			}
		}
		if score > 0 {
			e.Words = append(e.Words, WordScore{
				Word: w.word, Term: s.written(attrs, firstTerm(best.term)), Typos: best.typos, Score: float64(score) / text.ScoreUnit,
			})
		}
	}
	return e, nil
}
