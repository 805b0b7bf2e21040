package interpret

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/index/postings"
	"github.com/tidaldb/tidal/daemon/index/postings/list"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
)

// separateTerms is the maximum number of equally scored terms that keep separate posting lists. Beyond that,
// their lists are merged.
const separateTerms = 4

// Match is a term together with a table of scores indexed by posting weight.
type Match struct {
	Term
	Scores *[256]uint32

	share     uint64 // score multiplier, relative to text.Full
	frequency uint64 // document frequency used for IDF
}

// Postings returns the visible items that contain the term.
func (m *Match) Postings(index *corpus.Index) (list.List, error) {
	l, err := index.Postings.List(text.AppendWordTerm(nil, m.Term.Term), m.head)
	if err != nil {
		return list.List{}, fmt.Errorf("postings of %q: %w", m.Term.Term, err)
	}
	return l, nil
}

// Form returns the text of the term if that is a text.Form: a word as it is written, or joined words.
func (m *Match) Form() (written string, ok bool) {
	form, ok := text.ParseForm([]byte(m.Term.Term))
	return string(form.Text), ok
}

// Parts returns the index terms that make up m, which must not be a form. Most matches have only one.
func (m *Match) Parts() []string { return strings.Split(m.Term.Term, termSeparator) }

// weigh computes BM25 scores for a word's terms and orders the terms by them.
//
// All terms use the document frequency of the most frequent one, as in Lucene's blended term query. Otherwise
// "warlock" would rank above "war". Corrections do not raise the frequency of uncorrected terms, so a rare
// word stays rare.
func weigh(terms []Term, stats text.Stats, shareOf func(*Term) uint64) []Match {
	var items, uncorrected uint32
	matches := make([]Match, len(terms))
	for i, t := range terms {
		items = max(items, t.Items)
		if t.Typos == 0 {
			uncorrected = items
		}
		matches[i] = Match{Term: t, share: shareOf(&terms[i])}
	}
	if len(terms) > 0 && terms[len(terms)-1].Typos > 0 { // Only the shares of corrections differ from their weights.
		slices.SortStableFunc(matches, func(a, b Match) int { return cmp.Or(cmp.Compare(a.Typos, b.Typos), cmp.Compare(b.share, a.share)) })
	}

	var scores *[256]uint32
	var full [256]uint32 // scores at weight text.Full
	for i := range matches {
		m := &matches[i]
		m.frequency = uint64(items)
		if m.Typos == 0 {
			m.frequency = uint64(uncorrected)
		}
		if i == 0 || m.frequency != matches[i-1].frequency {
			full = stats.Scores(m.frequency, text.Full)
		}
		if i == 0 || m.share != matches[i-1].share || m.Typos != matches[i-1].Typos {
			scores = shareOfScores(&full, m.share)
		}
		m.Scores = scores
	}
	return matches
}

// shareOfScores computes text.Stats.MatchScores by scaling the full-weight scores, which saves a division per
// score.
func shareOfScores(full *[256]uint32, share uint64) *[256]uint32 {
	var scores [256]uint32
	for i, score := range full {
		scores[i] = max(uint32(uint64(score)*share/text.Full), 1)
	}
	return &scores
}

// surePostings returns Word.Sure.
func surePostings(index *corpus.Index, matches []Match) (list.Word, error) {
	isGuess := func(m Match) bool { return m.Guess }
	if !slices.ContainsFunc(matches, isGuess) {
		return nil, nil
	}
	sure, err := postingsOf(index, slices.DeleteFunc(slices.Clone(matches), isGuess))
	return append(list.Word{}, sure...), err // It is not nil even if only other shards have these terms.
}

// postingsOf returns the combined postings of a word's matches. The result has only a few clauses, however
// many matches there are.
func postingsOf(index *corpus.Index, matches []Match) (word list.Word, err error) {
	for len(matches) > 0 {
		alike := 1
		for alike < len(matches) && matches[alike].Scores == matches[0].Scores {
			alike++
		}
		word, err = appendClauses(word, index, matches[:alike])
		if err != nil {
			return nil, err
		}
		matches = matches[alike:]
	}
	return word, nil
}

// appendClauses appends the clauses for matches that have the same scores.
func appendClauses(word list.Word, index *corpus.Index, matches []Match) (list.Word, error) {
	// Stems and forms lie in different parts of the dictionary. Separate unions have longer common prefixes,
	// so fewer writes invalidate them.
	var stems, forms, separate []*Match
	for i := range matches {
		switch m := &matches[i]; {
		case m.head.Items == 0: // Only other shards have it.
		case !m.isIndexed():
			separate = append(separate, m)
		case isForm(m.Term.Term):
			forms = append(forms, m)
		default:
			stems = append(stems, m)
		}
	}

	for _, group := range [][]*Match{stems, forms} {
		if len(group) <= separateTerms {
			separate = append(separate, group...)
			continue
		}
		union, err := unite(index, group)
		if err != nil {
			return nil, err
		}
		word = append(word, union.Clauses(matches[0].Scores)...)
	}

	for _, m := range separate {
		l, err := m.Postings(index)
		if err != nil {
			return nil, err
		}
		word = append(word, list.Clause{List: l, Scores: m.Scores, AddsNoItem: m.Spelled})
	}
	return word, nil
}

func unite(index *corpus.Index, matches []*Match) (list.United, error) {
	terms := make([]postings.Term, len(matches))
	for i, m := range matches {
		terms[i] = postings.Term{Word: m.Term.Term, Head: m.head}
	}

	union, err := index.Postings.Union(terms)
	if err != nil {
		return list.United{}, fmt.Errorf("postings of %q and %d more terms: %w", terms[0].Word, len(terms)-1, err)
	}
	return union, nil
}
