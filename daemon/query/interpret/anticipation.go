package interpret

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
)

// This file keeps an item in autocomplete results while the user is typing a word that the item splits
// differently. "blue tooth" finds "Bluetooth", so "blue toot" anticipates that word, and "starwa" anticipates
// "star wars".
//
// Anticipated terms only add items. They do not affect a word's corrections, its IDF or the choice of the
// best item, because any of those could remove a match.

const (
	// anticipatedWeight is the weight of a match that is both joined and a prefix match.
	anticipatedWeight = joinedWeight * beginsWeight / text.Full
	// anticipatedHalvesWeight is below every correction, because a single letter may stand for the second half.
	anticipatedHalvesWeight = 250
)

// begunTerms is a result of begunTogether.
type begunTerms struct {
	terms   []Term
	isKnown bool
}

// withAnticipated adds the anticipated terms of word i.
func (e *expander) withAnticipated(i int, all []Term) (_ []Term, err error) {
	last := len(e.words) - 1
	if !e.knowsForms() || !e.isLast(last) {
		return all, nil
	}

	var anticipated []Term
	if i == last && mayBeMistyped(uncorrected(all)) {
		anticipated, err = e.begunHalves(e.words[i])
		if err != nil {
			return nil, err
		}
	}

	for first := max(len(e.words)-text.MaxJoined, 0); first <= min(i, last-1); first++ {
		longer, err := e.begunFrom(first)
		if err != nil {
			return nil, err
		}
		for _, t := range longer {
			t.Weight, t.Anticipated = anticipatedWeight, true
			anticipated = append(anticipated, t)
		}
	}
	return append(all, anticipated...), nil
}

// uncorrected returns the terms that are not typo corrections. The result may alias terms.
func uncorrected(terms []Term) []Term {
	isCorrection := func(t Term) bool { return t.Typos > 0 }
	if !slices.ContainsFunc(terms, isCorrection) {
		return terms
	}
	return slices.DeleteFunc(slices.Clone(terms), isCorrection)
}

// begunFrom returns begunTogether(e.words[first:]). The result is memoized, because each of those words needs
// it.
func (e *expander) begunFrom(first int) (_ []Term, err error) {
	begun := &e.begun[len(e.words)-1-first]
	if !begun.isKnown {
		begun.terms, err = e.begunTogether(e.words[first:])
		begun.isKnown = err == nil
	}
	return begun.terms, err
}

// begunTogether concatenates words, the last words of the query, and returns the terms that start with the
// result.
func (e *expander) begunTogether(words []typedWord) ([]Term, error) {
	beginning := ""
	for i, w := range words {
		plain := e.analyzer.Fold(w.word)
		if plain == "" || text.Unspaced(w.word) {
			return nil, nil
		}

		if i > 0 && text.HasDigit(beginning[len(beginning)-1:]) && text.HasDigit(plain[:1]) {
			before := words[i-1].word
			mayBeOneNumber := strings.Contains(e.text, before+"-"+w.word) || strings.Contains(e.text, before+","+w.word)
			if !mayBeOneNumber {
				return nil, nil
			}
		}
		beginning += plain
	}
	return e.begunWords(beginning)
}

// begunWords returns the single-word terms that start with the folded prefix beginning.
func (d *dictionary) begunWords(beginning string) ([]Term, error) {
	stems, err := d.withBegun(nil, beginning, completions)
	if err != nil {
		return nil, err
	}
	forms, err := d.forms(beginning, true, completions)
	if err != nil {
		return nil, err
	}

	isJoined := func(t Term) bool {
		form, _ := text.ParseForm([]byte(t.Term))
		return form.Joined
	}
	return append(stems, slices.DeleteFunc(forms, isJoined)...), nil
}

// begunHalves is like divided, but treats the second half of w as a prefix. Its terms are guesses, which
// checkHalves narrows down.
func (e *expander) begunHalves(w typedWord) (all []Term, _ error) {
	const leastLetters = 2
	plain := e.analyzer.Fold(w.word)
	if e.noTypos || w.small || len(plain) > maxDividedBytes || text.HasDigit(plain) || text.Unspaced(w.word) {
		return nil, nil
	}

	for at := range plain {
		if utf8.RuneCountInString(plain[:at]) < leastLetters {
			continue
		}
		if !e.isPlausibleSplit(plain[:at], plain[at:]) {
			continue
		}

		left := e.analyzer.Term(plain[:at])
		known, err := e.indexed(left)
		if err != nil {
			return nil, err
		}
		if known.Items == 0 {
			continue
		}

		term := left + termSeparator + plain[at:] + openMark
		h, err := e.head(term)
		if err != nil {
			return nil, err
		}
		if h.Items > 0 {
			all = append(all, Term{Term: term, Weight: anticipatedHalvesWeight, Items: h.Items, Guess: true, Anticipated: true, head: h})
		}
	}
	return all, nil
}

// havingBegunHalves returns a new set of the items that contain the term left and another word with the
// folded prefix beginning.
func (d *dictionary) havingBegunHalves(left, beginning string) (text.Set, error) {
	longer, err := d.begunWords(beginning)
	if err != nil {
		return nil, err
	}
	longer = slices.DeleteFunc(longer, func(t Term) bool { return t.Term == left })
	right, err := postingsOf(d.index, weigh(longer, d.index.Stats, func(t *Term) uint64 { return t.Weight }))
	if err != nil {
		return nil, err
	}

	items, err := d.havingAll([]Token{{Term: left, Variant: left}})
	if err != nil {
		return nil, err
	}
	begun := d.index.NewSet()
	right.AddTo(begun)
	items.Keep(begun)
	return items, nil
}

// cutAnticipated separates a word's anticipated terms from its regular terms. It modifies all.
func cutAnticipated(all []Term) (own, anticipated []Term) {
	for i := range all {
		if all[i].Anticipated {
			anticipated = append(anticipated, all[i])
		}
	}
	if len(anticipated) == 0 {
		return all, nil
	}
	return slices.DeleteFunc(all, func(t Term) bool { return t.Anticipated }), anticipated
}

// chooseAnticipated selects the anticipated terms to search for in addition to the word's own terms.
func chooseAnticipated(own, anticipated []Term) (terms []Term, truncated []string) {
	if len(anticipated) == 0 {
		return nil, nil
	}

	exact := uncorrected(own)
	isKnown := make(map[string]bool, len(exact))
	for _, t := range exact {
		isKnown[t.Term] = true
	}
	mayGuess := mayBeMistyped(exact)

	slices.SortFunc(anticipated, Term.compare)
	for _, t := range anticipated {
		if !isKnown[t.Term] && (mayGuess || !t.Guess) {
			isKnown[t.Term] = true
			terms = append(terms, t)
		}
	}
	if len(terms) > completions {
		return terms[:completions], []string{api.TruncatedCompletions}
	}
	return terms, nil
}

// anticipate adds terms, which must be sorted by Term.compare, to word i of q.
func (q *Query) anticipate(index *corpus.Index, i int, terms []Term) error {
	if q.unanticipated == nil {
		q.unanticipated = &Query{Words: slices.Clone(q.Words)}
	}
	w := &q.Words[i]

	// As in weigh, a rare term scores no higher than the word itself.
	var frequency uint64
	for _, m := range w.Matches {
		frequency = max(frequency, m.frequency)
	}
	for _, t := range terms {
		frequency = max(frequency, uint64(t.Items))
	}
	matches := make([]Match, len(terms))
	for at, t := range terms {
		matches[at] = Match{Term: t, share: t.Weight, frequency: frequency}
		if at > 0 && t.Weight == terms[at-1].Weight {
			matches[at].Scores = matches[at-1].Scores
		} else {
			matches[at].Scores = index.Stats.MatchScores(frequency, t.Weight)
		}
	}

	postings, err := postingsOf(index, matches)
	if err != nil {
		return err
	}
	sure, err := surePostings(index, matches)
	if err != nil {
		return err
	}

	// The result is not nil if either part has guesses.
	switch {
	case sure != nil && w.Sure != nil:
		w.Sure = append(sure, w.Sure...)
	case sure != nil:
		w.Sure = append(sure, w.Postings...)
	case w.Sure != nil:
		w.Sure = append(slices.Clip(w.Sure), postings...)
	}
	w.Matches = slices.Concat(w.Matches, matches)
	w.Postings = slices.Concat(w.Postings, postings)
	return nil
}

// Unanticipated returns q's words without their anticipated terms, or q itself if it has none.
func (q *Query) Unanticipated() *Query {
	if q.unanticipated == nil {
		return q
	}
	return q.unanticipated
}
