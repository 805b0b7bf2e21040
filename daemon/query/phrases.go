package query

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/text"
)

// Bounds on what a search reads to check its phrases, in each shard. The index has no positions, so it reads the items that have
// all words of a phrase and satisfy the rest of the request.
const (
	maxPhraseItems = 100_000
	maxPhraseBytes = 64 << 20
)

// tooCommon refuses phrases for which too many items or bytes would have to be read.
func tooCommon(have, limit int, unit string) error {
	return api.BadField("q", "the words of its phrases are too common: at least %d %s would have to be read, limit %d; add a rarer word to the phrase, or a filter", have, unit, limit).
		Exceeds(float64(have), float64(limit), unit)
}

// phrase is an analysed Phrase.
type phrase struct {
	terms []analysed
	last  analysed // the last word of an open phrase; it is not among terms
	begun string   // that word, folded
	not   bool
	items text.Set // that have all terms, and later those that have the phrase

	// joined is the phrase as one word, if it has no spaces. The items in otherwise have that word, whole or divided.
	joined    string
	otherwise text.Set
	typed     string // otherwise also has the items that it identifies
}

// analysed is a word of a phrase or of an item. Its variant is its term, unless it has another one when typed without accents.
type analysed struct{ word, term, variant string }

func (w analysed) matches(o analysed) bool { return w.term == o.term || w.variant == o.variant }

// variant returns the variant of a word that has term.
func (s *search) variant(word, term string) string {
	if s.c.Analysis < text.Version2 {
		return term
	}
	return cmp.Or(s.analyzer.Variant(word), term)
}

// appendWords appends the words of a text.
func (s *search) appendWords(words []analysed, value string) []analysed {
	for word, term := range s.analyzer.Terms(value) {
		words = append(words, analysed{word, term, s.variant(word, term)})
	}
	return words
}

// in reports whether the words of a text contain p.
func (p *phrase) in(words []analysed, a *text.Analyzer) bool {
	n := len(p.terms)
	for ; len(words) >= n; words = words[1:] {
		if !slices.EqualFunc(words[:n], p.terms, analysed.matches) {
			continue
		}
		if p.begun == "" || len(words) > n && (words[n].matches(p.last) || strings.HasPrefix(a.Fold(words[n].word), p.begun)) {
			return true
		}
	}
	return false
}

// needsItems reports whether the index alone cannot decide p.
func (p *phrase) needsItems() bool { return len(p.terms) > 1 || p.begun != "" }

// analysePhrases returns the phrases of the request that demand something. Error: *TooManyWordsError.
func (s *search) analysePhrases() (all []*phrase, err error) {
	words := len(s.words)
	s.quoted = map[string]bool{}
	for _, given := range s.r.Phrases {
		p := &phrase{not: given.Not, typed: strings.TrimSpace(given.Text), terms: s.appendWords(nil, given.Text)}
		if given.Not {
			words += len(p.terms)
		} else { // its words are part of the text
			for _, w := range p.terms {
				s.quoted[w.word] = true
			}
		}
		if !given.Open {
			p.joined = s.asOneWord(given.Text, p.terms)
		}
		if n := len(p.terms) - 1; given.Open && n >= 0 {
			p.terms, p.last, p.begun = p.terms[:n], p.terms[n], s.analyzer.Fold(p.terms[n].word)
		}
		if len(p.terms) > 0 {
			all = append(all, p)
		}
	}
	if words > MaxWords {
		return nil, &TooManyWordsError{words}
	}
	return all, nil
}

// asOneWord returns the words of a phrase joined, as the index joins those of "Spider-Man"; "" if it would not.
func (s *search) asOneWord(written string, words []analysed) (joined string) {
	if s.c.Analysis < text.Version2 || len(words) > text.MaxJoined || len(strings.Fields(written)) > 1 {
		return ""
	}
	for i, w := range words {
		plain := s.analyzer.Fold(w.word)
		if plain == "" || text.Unspaced(w.word) {
			return ""
		}
		if i > 0 && text.HasDigit(joined[len(joined)-1:]) && text.HasDigit(plain[:1]) && !strings.Contains(written, words[i-1].word+"-"+w.word) {
			return "" // 2.5 is not 25
		}
		joined += plain
	}
	return joined
}

// havingOtherwise returns the items that p identifies, and those that have it as one word, also divided as in "Spider-Man".
func (s *search) havingOtherwise(p *phrase) (text.Set, error) {
	items, word := s.table.NewSet(), p.joined
	identified, err := s.identified(p.typed)
	if err == nil && isCode(p.typed) {
		err = items.AddPostings(identified.Newest)
	}
	if err != nil || word == "" {
		return items, err
	}
	if err := s.eachPostings(text.AppendWordTerm(nil, s.analyzer.Term(word)), items.AddPostings); err != nil {
		return nil, err
	}
	for _, way := range s.spacings("", word, "") {
		spaced, err := s.havingSpaced(way)
		if err != nil {
			return nil, err
		}
		items.AddAll(spaced)
	}
	err = s.postings.Terms(text.AppendWordTerm(nil, text.JoinedPrefix(word)), func(form []byte, head func() (text.Head, error)) (bool, error) {
		h, err := head()
		if err != nil {
			return false, err
		}
		return true, s.postings.Each(form, h, items.AddPostings)
	})
	return items, err
}

// having returns a new set of the items that have p, or may have it until it is checked.
func (p *phrase) having(table *columns.Columns) text.Set {
	all := table.NewSet()
	copy(all, p.items)
	all.AddAll(p.otherwise)
	return all
}

// keepPhrases narrows the items that may be found to those that have the phrases of the request, and lack the negated ones. They
// then count like a filter. Errors: *TooManyWordsError, that of tooCommon, or those of the store.
func (s *search) keepPhrases() error {
	if len(s.r.Phrases) == 0 {
		return nil
	}
	phrases, err := s.analysePhrases()
	if err != nil {
		return err
	}
	s.filterColumns()
	s.dropDeleted() // now, because the sets below are made from postings
	for _, p := range phrases {
		p.items, err = s.havingAll(p.terms)
		if err != nil {
			return err
		}
		p.otherwise, err = s.havingOtherwise(p)
		if err != nil {
			return err
		}
		if !p.not || !p.needsItems() {
			s.narrow(p.having(s.table), p.not)
		}
	}
	phrases = slices.DeleteFunc(phrases, func(p *phrase) bool { return !p.needsItems() })
	if len(phrases) == 0 {
		return nil
	}
	if err := s.checkPhrases(phrases); err != nil {
		return err
	}
	for _, p := range phrases {
		s.narrow(p.having(s.table), p.not)
	}
	return nil
}

// havingAll returns the items that have all words, of which there is at least one.
func (s *search) havingAll(words []analysed) (all text.Set, err error) {
	for _, w := range words {
		having := s.table.NewSet()
		for _, t := range slices.Compact([]string{w.term, w.variant}) {
			if err := s.eachPostings(text.AppendWordTerm(nil, t), having.AddPostings); err != nil {
				return nil, fmt.Errorf("postings of %q: %w", t, err)
			}
		}
		if all != nil {
			having.Keep(all)
		}
		all = having
	}
	return all, nil
}

// checkPhrases leaves in the set of each phrase the items that have it. It reads an item once, and only if it may be found.
func (s *search) checkPhrases(phrases []*phrase) error {
	read := s.table.NewSet()
	for _, p := range phrases {
		read.AddAll(p.items)
	}
	if s.only != nil {
		read.Keep(s.only)
	}
	if s.without != nil {
		read.Remove(s.without)
	}
	if n := read.Len(); n > maxPhraseItems {
		return tooCommon(n, maxPhraseItems, "items")
	}
	for _, p := range phrases {
		p.items = s.table.NewSet()
	}
	first := initialsOf(phrases)
	var words []analysed
	size := 0
	return s.eachItem(read, func(number uint32, attrs []byte) error {
		size += len(attrs)
		if size > maxPhraseBytes {
			return tooCommon(size, maxPhraseBytes, "bytes")
		}
		for value := range s.c.Texts(attrs) {
			words = s.appendPossible(words[:0], value, first)
			for _, p := range phrases {
				if p.in(words, s.analyzer) {
					p.items.Add(number)
				}
			}
		}
		return nil
	})
}

// initials has the first bytes of the terms of phrases.
type initials [256]bool

func initialsOf(phrases []*phrase) *initials {
	var first initials
	for _, p := range phrases {
		for _, w := range append(slices.Clip(p.terms), p.last) {
			for _, term := range []string{w.term, w.variant, p.begun} {
				if term != "" {
					first[term[0]] = true
				}
			}
		}
	}
	return &first
}

// appendPossible is appendWords, but leaves those words empty that cannot be part of a phrase. No stemmer changes a first letter
// from a to z, so most words need none.
func (s *search) appendPossible(words []analysed, value string, first *initials) []analysed {
	if s.c.Analysis < text.Version2 {
		return s.appendWords(words, value)
	}
	for start, end := range text.Places(value) {
		word := value[start:end]
		if c := word[0] | 0x20; c >= 'a' && c <= 'z' && !first[c] {
			words = append(words, analysed{})
		} else if term := s.analyzer.Term(word); term != "" {
			words = append(words, analysed{word, term, s.variant(word, term)})
		}
	}
	return words
}

// eachItem calls do with the attributes of each item of a set that is not deleted. They are valid until do returns. It reads
// numbers and items in the order of their keys, which is several times as fast as one by one.
func (s *search) eachItem(set text.Set, do func(number uint32, attrs []byte) error) (err error) {
	type named struct {
		id     string
		number uint32
	}
	numbers := s.view.Iter(entity.AppendNumberKey(nil, s.c.ID, 0), entity.AppendNumberKey(nil, s.c.ID, s.index.Next))
	items := s.view.Iter(entity.DataItem.Bounds(s.c.ID))
	defer func() {
		if failed := errors.Join(numbers.Close(), items.Close()); err == nil {
			err = failed
		}
	}()
	var all []named
	var key []byte
	for number := range numbersOf(set) {
		key = entity.AppendNumberKey(key[:0], s.c.ID, number)
		id, ok, err := numbers.Get(key)
		if err != nil {
			return err
		}
		if ok {
			all = append(all, named{string(id), number})
		}
	}
	slices.SortFunc(all, func(a, b named) int { return strings.Compare(a.id, b.id) })
	for _, x := range all {
		key = entity.AppendItemKey(key[:0], s.c.ID, x.id)
		record, _, err := items.Get(key)
		var item entity.Item
		if err == nil {
			item, err = entity.DecodeItem(record)
		}
		if err != nil {
			return fmt.Errorf("read item %q: %w", x.id, err)
		}
		if err := do(x.number, item.Attrs); err != nil {
			return err
		}
	}
	return nil
}
