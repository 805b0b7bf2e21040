package interpret

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/index/postings"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
)

// dictionary looks up terms in the index for one query. It also derives postings for terms that are not
// indexed: identifiers and combinations of terms.
type dictionary struct {
	Lexer
	index *corpus.Index
	// analyzers holds the Lexer's analyzer and, during a language change, the previous analyzers that some
	// items are still indexed with.
	analyzers []*text.Analyzer

	titles    titles
	spaced    []spacing            // for all words of the query
	derived   map[string]text.Head // by Term.Term
	truncated []string

	tokenizedBytes int // by hasAdjacentText

	writingApart map[spacedItem]bool // the results of writesApart for open spacings
}

func newDictionary(index *corpus.Index) *dictionary {
	d := &dictionary{Lexer: NewLexer(index.Schema, index.Analyzer()), index: index, analyzers: []*text.Analyzer{index.Analyzer()}}
	for language := range strings.FieldsSeq(index.Columns.Index().Former) {
		d.analyzers = append(d.analyzers, text.NewAnalyzerOf(language, index.Schema.Analysis))
	}
	return d
}

// stems returns the terms that word may be indexed under, in analyzer version 2 and later. The result may
// contain duplicates.
func (d *dictionary) stems(word string) (terms []string) {
	for _, a := range d.analyzers {
		terms = append(terms, a.Term(word))
		if variant := a.Variant(word); variant != "" {
			terms = append(terms, variant)
		}
	}
	return terms
}

func (d *dictionary) truncate(parts ...string) {
	for _, part := range parts {
		if !slices.Contains(d.truncated, part) {
			d.truncated = append(d.truncated, part)
		}
	}
}

// indexed returns the posting list head for a term produced by the analyzer.
func (d *dictionary) indexed(term string) (text.Head, error) {
	h, err := d.index.Postings.Head(text.AppendWordTerm(nil, term))
	if err != nil {
		return h, fmt.Errorf("read term %q: %w", term, err)
	}
	return h, nil
}

// head returns the posting list head for a Term.Term. For a compound term, it holds the first part's
// postings, restricted to the items that contain all parts.
func (d *dictionary) head(term string) (text.Head, error) {
	if typed, ok := strings.CutPrefix(term, identifierMark); ok {
		return d.identified(typed)
	}
	if term == sameTitle || term == similarTitle {
		return d.titled(term), nil
	}
	if firstTerm(term) == term {
		return d.indexed(term)
	}
	if h, ok := d.derived[term]; ok {
		return h, nil
	}

	items, err := d.having(term)
	if err != nil {
		return text.Head{}, err
	}
	first, err := d.index.Postings.ListOf(text.AppendWordTerm(nil, firstTerm(term)))
	if err != nil {
		return text.Head{}, err
	}
	var all []text.Posting
	first.Each(items, func(number uint32, w text.Weight) { all = append(all, text.Posting{Number: number, Weight: w}) })
	return d.derive(term, all), nil
}

// derive builds and memoizes the head for a term that is not in the index.
func (d *dictionary) derive(term string, all []text.Posting) text.Head {
	if d.derived == nil {
		d.derived = map[string]text.Head{}
	}
	text.SortPostings(all)
	all = slices.Compact(all)
	d.derived[term] = text.Head{Items: uint32(len(all)), Newest: text.AppendPostings(nil, all)}
	return d.derived[term]
}

// having returns the items that match a compound term, whose parts are joined by termSeparator.
func (d *dictionary) having(term string) (text.Set, error) {
	if i := slices.IndexFunc(d.spaced, func(way spacing) bool { return way.term == term }); i >= 0 {
		return d.havingSpaced(d.spaced[i])
	}
	if halves, isOpen := strings.CutSuffix(term, openMark); isOpen {
		left, beginning, _ := strings.Cut(halves, termSeparator)
		return d.havingBegunHalves(left, beginning)
	}

	var tokens []Token
	for t := range strings.SplitSeq(term, termSeparator) {
		tokens = append(tokens, Token{Term: t, Variant: t})
	}
	return d.havingAll(tokens)
}

// havingAll returns a new set of the items that contain all of tokens, which must not be empty.
func (d *dictionary) havingAll(tokens []Token) (text.Set, error) {
	all := d.index.NewSet()
	if err := d.addItems(all, d.termsOfToken(tokens[0])...); err != nil || len(tokens) == 1 {
		return all, err
	}

	having := d.index.NewSet()
	for _, t := range tokens[1:] {
		clear(having)
		if err := d.addItems(having, d.termsOfToken(t)...); err != nil {
			return nil, err
		}
		all.Keep(having)
	}
	return all, nil
}

func (d *dictionary) termsOfToken(t Token) []string {
	if t.Word == "" || len(d.analyzers) == 1 {
		return []string{t.Term, t.Variant}
	}
	return d.stems(t.Word)
}

// addItems adds the items that contain any of terms to set.
func (d *dictionary) addItems(set text.Set, terms ...string) error {
	for _, term := range slices.Compact(terms) {
		l, err := d.index.Postings.ListOf(text.AppendWordTerm(nil, term))
		if err != nil {
			return fmt.Errorf("postings of %q: %w", term, err)
		}
		l.AddTo(set)
	}
	return nil
}

// withBegun appends up to most new terms that start with prefix to all, most frequent first.
func (d *dictionary) withBegun(all []Term, prefix string, most int) ([]Term, error) {
	begun, err := d.scan("begun", prefix, func([]byte) uint64 { return beginsWeight })
	known := len(all)
	all = slices.Grow(all, min(len(begun), most))
	for i := 0; i < len(begun) && len(all)-known < most; i++ {
		if !hasTerm(all[:known], begun[i].Term) {
			all = append(all, begun[i])
		}
	}
	return all, err
}

// forms returns the joined-word terms that equal the folded word plain. If last is set, it also returns
// surface forms that start with plain, because a stem may be shorter than what has been typed. It returns no
// more than most terms.
func (d *dictionary) forms(plain string, last bool, most int) ([]Term, error) {
	if utf8.RuneCountInString(plain) == 1 { // Ordinary terms cover every first letter.
		return nil, nil
	}

	kind, prefix := "joined", text.JoinedPrefix(plain)
	if last {
		kind, prefix = "forms", text.FormPrefix(plain)
	}
	all, err := d.scan(kind, prefix, func(t []byte) uint64 {
		switch f, _ := text.ParseForm(t); {
		case len(f.Text) == len(plain) && f.Joined:
			return joinedWeight
		case len(f.Text) == len(plain) || f.Covered >= len(plain): // The item has an ordinary term that matches.
			return 0
		}
		return beginsWeight
	})
	return slices.Clone(all[:min(len(all), most)]), err
}

// scanned is the result of a scan, which searches share.
type scanned struct {
	terms []Term
	cut   bool
}

// scan reads the first completionScan terms that start with prefix, and returns the ones that weigh gives a
// positive weight, sorted by Term.compare. The result is cached across searches, so kind and prefix must
// determine weigh, and callers must not modify it.
func (d *dictionary) scan(kind, prefix string, weigh func(term []byte) uint64) ([]Term, error) {
	key := text.AppendWordTerm(nil, prefix)
	s, err := postings.Remember(d.index.Postings, kind, key, func() (s scanned, size int, err error) {
		left := completionScan
		err = d.index.Postings.Terms(key, func(indexed []byte, head func() (text.Head, error)) (more bool, _ error) {
			s.cut = left == 0
			left--
			term, _ := text.Word(indexed)
			weight := weigh(term)
			if s.cut || weight == 0 {
				return !s.cut, nil
			}

			h, err := head()
			if err != nil {
				return false, fmt.Errorf("read term %q: %w", term, err)
			}
			if h.Items > 0 { // The first release left records of terms that no item has.
				h.Newest = slices.Clone(h.Newest)
				s.terms = append(s.terms, found(string(term), h, weight))
				size += len(term) + h.Size()
			}
			return true, nil
		})
		slices.SortFunc(s.terms, Term.compare)
		return s, size + cap(s.terms)*termBytes, err
	})
	if s.cut {
		d.truncate(api.TruncatedCompletions)
	}
	return s.terms, err
}

// hides reports whether term occurs only outside the scope.
func (d *dictionary) hides(term []byte) (bool, error) {
	if d.index.Visible == nil {
		return false, nil
	}
	h, err := d.index.Postings.Head(term)
	return h.Items == 0, err
}
