package interpret

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
)

// This file boosts matches that spell possessives and elisions as the query does, such as "Baker's" and
// "L'Eau". The "s" and the "L" do not affect which items match. Before analyzer version 3, however, they make
// an item longer and there is no term for a whole title, so "Baker Apron" would rank above "Baker's Apron".

// preferredTerms is the number of a word's best terms that are boosted. Each needs its own posting list.
const preferredTerms = 4

// apostropheTerms returns, for each possessive and elision in the query, a term that matches items with the
// same spelling.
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

// writingAlike returns the items that contain all of q's words and all of terms. Items that lack a word must
// keep their scores, which determine the matches when no item contains every word.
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

// preferApostrophes boosts q's words in the items that use the same apostrophes as the query.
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

// raise returns copies of a word's best matches, restricted to items and with their scores multiplied by
// factor/text.Full. All of items contain the term mark.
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

// postingsAmong returns m's postings, restricted to items.
func postingsAmong(index *corpus.Index, m *Match, items text.Set) (all []text.Posting, _ error) {
	l, err := m.Postings(index)
	if err != nil {
		return nil, err
	}
	l.Each(items, func(number uint32, w text.Weight) { all = append(all, text.Posting{Number: number, Weight: w}) })
	return all, nil
}
