package interpret

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/text"
)

// This file prefers the matches that write the possessives and the elisions of a text as it does, such as "Baker's" and "L'Eau". The
// "s" and the "L" do not decide which items match. But before version 3 of the analysis they make an item longer, and no term stands
// for a whole title, so "Baker Apron" would precede "Baker's Apron".

// preferredTerms is how many terms of a word are raised, the best ones first. Each needs postings of its own.
const preferredTerms = 4

// apostropheTerms returns a term for each possessive and each elision of the text, which the items have that write it so.
func (e *expander) apostropheTerms(q *Query) (terms []string) {
	if e.schema.Analysis >= text.Version3 {
		return nil
	}

	// Version 1 does not join words, so the term of the minor word has to do.
	termOf := func(first, second, minor string) string {
		if !e.knowsForms() {
			return minor
		}
		return text.JoinedTerm(e.analyzer.Fold(first), e.analyzer.Fold(second))
	}
	for i, w := range e.words {
		if w.possessive {
			terms = append(terms, termOf(w.word, "s", "s"))
		}
		if w.elided && q.Words[i].Small && i+1 < len(e.words) {
			terms = append(terms, termOf(w.word, e.words[i+1].word, w.term))
		}
	}
	return terms
}

// writingAlike returns the items that have all words of q and some further terms. Items that lack a word must keep their scores, because
// those decide the matches if no item has all words.
func (e *expander) writingAlike(q *Query, terms []string) (text.Set, error) {
	items, err := e.having(strings.Join(terms, termSeparator))
	if err != nil {
		return nil, err
	}

	having := e.index.NewSet()
	for _, w := range q.Words {
		if w.Small {
			continue
		}
		clear(having)
		if w.Sure != nil {
			w.Sure.AddTo(having)
		} else {
			w.Postings.AddTo(having)
		}
		items.Keep(having)
	}
	return items, nil
}

// preferApostrophes multiplies the scores of the words of q in the items that write its apostrophes. Errors: those of the store.
func (e *expander) preferApostrophes(q *Query) error {
	terms := e.apostropheTerms(q)
	if len(terms) == 0 {
		return nil
	}
	items, err := e.writingAlike(q, terms)
	if err != nil || items.IsEmpty() {
		return err
	}

	// The factor outweighs the popularity of another item, and the shortness of its title.
	factor := 2 * uint64(text.Full+e.schema.Searched().Popularity)
	factor = min(factor, uint64(maxWeights/len(q.Words)))
	for i := range q.Words {
		w := &q.Words[i]
		raised, err := e.raise(w.Matches, items, terms[0], factor)
		if err != nil {
			return err
		}
		postings, err := postingsOf(e.index, raised)
		if err != nil {
			return err
		}
		w.Matches = slices.Concat(w.Matches, raised)
		w.Postings = slices.Concat(postings, w.Postings)
	}
	return nil
}

// raise returns the best matches of a word again, confined to some items and with their scores multiplied by a factor in text.Full. The
// items all have the term mark.
func (e *expander) raise(matches []Match, items text.Set, mark string, factor uint64) (raised []Match, _ error) {
	for _, m := range matches {
		if len(raised) == preferredTerms {
			break
		}
		if !m.isIndexed() || isForm(m.Term.Term) || m.Typos > 0 {
			continue
		}

		confined, err := postingsAmong(e.index, &m, items)
		if err != nil {
			return nil, err
		}
		term := m.Term.Term + termSeparator + mark
		share := m.share * factor / text.Full
		t := found(term, e.derive(term, confined), share)
		t.Spelled = true
		raised = append(raised, Match{Term: t, Scores: e.index.Stats.MatchScores(m.frequency, share), share: share, frequency: m.frequency})
	}
	return raised, nil
}

// postingsAmong returns the postings of a match in some items.
func postingsAmong(index *corpus.Index, m *Match, items text.Set) (all []text.Posting, _ error) {
	l, err := m.Postings(index)
	if err != nil {
		return nil, err
	}
	l.Each(items, func(number uint32, w text.Weight) { all = append(all, text.Posting{Number: number, Weight: w}) })
	return all, nil
}
