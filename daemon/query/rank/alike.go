package rank

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/index/postings/list"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

const (
	// likeCandidates is the number of the seed items' most frequent words whose document frequency is looked
	// up.
	likeCandidates = 256
	// likeWords is the number of candidate words, rarest first, that are searched.
	likeWords = 32
	// After the likeLeastWords rarest words, more are added only while the total number of postings is at
	// most likePostings. In a large collection, the most common and least informative words would otherwise
	// take 90% of the time.
	likeLeastWords = 6
	likePostings   = 30_000
	// rareTitleWord is the highest document frequency at which a shared title word alone makes two items
	// similar. It is about the length of a long series.
	rareTitleWord = 10
)

// AlikeWord is a term used to find similar items. Members exchange it as JSON, so its field names must not
// change.
type AlikeWord struct {
	Term  string `json:"Term"`            // index term
	Items uint32 `json:"Items"`           // document frequency
	Worth uint32 `json:"Worth"`           // its score in the seed item where it is most frequent
	Title bool   `json:"Title,omitempty"` // it occurs in a seed item's title, and may be weak

	weight text.Weight // its highest weight in a seed item
}

// isWeak reports whether w counts only if the items share another word too.
func (w AlikeWord) isWeak() bool { return w.Title && w.Items > rareTitleWord }

// ByLikeWords returns the limit selected items that score highest for words, minus any that are deleted but
// still indexed. words must be ordered rarest first. This is Lucene's "more like this": a search for the seed
// items' rarest words, weighted by rarity. REQUIRES: the selection is not lazy.
func ByLikeWords(index *corpus.Index, selected *selection.Selection, words []AlikeWord, limit int) (Ranking, error) {
	alike, err := findAlike(index, selected, words)
	if err != nil {
		return Ranking{}, err
	}
	return alike.best(alike.items, limit), nil
}

// alikeItems holds the selected items that match a "more like this" query.
type alikeItems struct {
	index    *corpus.Index
	postings []list.Word
	items    text.Set
}

func findAlike(index *corpus.Index, selected *selection.Selection, words []AlikeWord) (alikeItems, error) {
	if len(words) > list.MaxWords {
		return alikeItems{}, fmt.Errorf("%d words to compare, limit %d", len(words), list.MaxWords)
	}

	postings := make([]list.Word, len(words))
	alike, weakly := index.NewSet(), index.NewSet()
	for i, w := range words {
		l, err := index.Postings.ListOf([]byte(w.Term))
		if err != nil {
			return alikeItems{}, fmt.Errorf("postings of %q: %w", w.Term, err)
		}
		postings[i] = list.Word{{List: l, Scores: index.Stats.MatchScores(uint64(w.Items), text.Full*uint64(w.Worth)/uint64(words[0].Worth))}}

		if w.isWeak() {
			l.Each(weakly, func(number uint32, _ text.Weight) { alike.Add(number) })
			l.AddTo(weakly)
		} else {
			l.AddTo(alike)
		}
	}
	return alikeItems{index, postings, alike}, selected.Keep(alike)
}

// best implements ByLikeWords for the items in among.
func (a alikeItems) best(among text.Set, limit int) Ranking {
	top := list.NewTop(limit)
	top.OfferSums(a.postings, among)
	best := appendCandidates(nil, top.Best(), true)
	if a.index.Unindexed() > 0 {
		exists := a.index.Columns.Exists()
		best = slices.DeleteFunc(best, func(c candidate) bool { return !exists.Has(c.number) })
	}
	return Ranking{Entries: entriesOf(best), Total: len(best), ByText: true}
}

// TitleWords returns the terms in the titles of the items with the given ids.
func TitleWords(c *corpus.Corpus, ids []string) (words []string, err error) {
	var titles text.Document
	for _, id := range ids {
		item, _, err := c.Item(id)
		if err != nil {
			return nil, err
		}
		for s, from := range c.Schema.Texts(item.Attrs) {
			if from.Title || from.IsIn("title") {
				titles.AddText(c.Analyzer(), s, from.Weight)
			}
		}
	}

	terms, err := text.DecodeTerms(nil, titles.Encode())
	for _, t := range terms {
		if _, isWord := text.Word(t.Text); isWord {
			words = append(words, string(t.Text))
		}
	}
	return words, err
}

// WordsOf returns the stems of the visible items in numbers, each with its highest weight in any of them.
func WordsOf(index *corpus.Index, numbers []uint32) (map[string]text.Weight, error) {
	most := map[string]text.Weight{}
	for _, n := range numbers {
		if !index.Shows(n) {
			continue
		}
		terms, err := index.Terms(n)
		if err != nil {
			return nil, err
		}
		for _, t := range terms {
			if text.IsStem(t.Text) {
				most[string(t.Text)] = max(most[string(t.Text)], t.Weight)
			}
		}
	}
	return most, nil
}

// Frequent returns the most frequent words in most, a result of WordsOf, and marks the ones that occur in
// titles. It leaves their Items unset.
func Frequent(most map[string]text.Weight, titles []string) (words []AlikeWord) {
	for term, weight := range most {
		words = append(words, AlikeWord{Term: term, weight: weight})
	}
	slices.SortFunc(words, func(a, b AlikeWord) int {
		return cmp.Or(cmp.Compare(b.weight, a.weight), cmp.Compare(a.Term, b.Term))
	})

	words = words[:min(len(words), likeCandidates)]
	for i := range words {
		words[i].Title = slices.Contains(titles, words[i].Term)
	}
	return words
}

// Rarest returns the rarest of words that occur in more than one item, rarest first.
func Rarest(words []AlikeWord, s text.Stats) []AlikeWord {
	for i := range words {
		w := &words[i]
		w.Worth = s.Score(uint64(w.Items), w.weight)
	}
	words = slices.DeleteFunc(words, func(w AlikeWord) bool { return w.Items < 2 || w.Worth == 0 })
	slices.SortStableFunc(words, func(a, b AlikeWord) int { return cmp.Compare(b.Worth, a.Worth) })

	var postings uint64
	for i, w := range words {
		postings += uint64(w.Items)
		if i == likeWords || i >= likeLeastWords && postings > likePostings {
			return words[:i]
		}
	}
	return words
}
