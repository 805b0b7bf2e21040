package present

import (
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
)

// Correction lists the words that were searched in place of an unknown word, most similar first. Members
// exchange it as JSON, so its field names must not change.
type Correction struct {
	Word  string   `json:"Word"`
	Terms []string `json:"Terms"`
	Since []uint64 `json:"Since"` // for each of Terms, the entry that created the first item with it
}

// Distinct removes duplicate terms, keeping the first of each.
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

// Corrections returns the typo corrections that were used for q's unknown words.
func Corrections(index *corpus.Index, q *interpret.Query) (all []Correction, _ error) {
	for _, w := range q.Words {
		if len(w.Matches) == 0 || w.Matches[0].Typos == 0 {
			continue
		}
		c, err := correction(index, w)
		if err != nil {
			return nil, err
		}
		if index.Shards == nil { // Shard results are merged by position, so they keep duplicates.
			c.Distinct()
		}
		all = append(all, c)
	}
	return all, nil
}

// correction returns the corrections for w, each spelled as in the first item that contains it.
func correction(index *corpus.Index, w interpret.Word) (Correction, error) {
	c, lexer := Correction{Word: w.Typed}, interpret.NewLexer(index.Schema, index.Analyzer())
	for i := 0; i < len(w.Matches) && len(c.Terms) < interpret.MaxCorrections; i++ {
		m := &w.Matches[i]
		if m.Anticipated {
			break
		}
		if m.CompletesCorrection() && !w.Matches[0].CompletesCorrection() { // Completions of a correction are not listed separately.
			continue
		}
		postings, err := m.Postings(index)
		if err != nil {
			return c, err
		}

		shown, since := m.Term.Term, uint64(math.MaxUint64)
		if id := index.Columns.ID(postings.First()); id != "" {
			item, _, err := index.Item(id)
			if err != nil {
				return c, err
			}
			shown, since = lexer.Written(item.Attrs, shown), uint64(max(item.Created, 0))
		}
		c.Terms = append(c.Terms, shown)
		c.Since = append(c.Since, since)
	}
	return c, nil
}
