package rank

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/postings/list"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/selection"
	"github.com/tidaldb/tidal/daemon/text"
)

const (
	// likeCandidates bounds the words of the given items whose rarity is looked up: those that they contain most often.
	likeCandidates = 256
	// likeWords is how many of these words are compared with other items: the rarest ones.
	likeWords = 32
	// Beyond the likeLeastWords rarest ones, words are only compared while they have at most likePostings items together. In a large
	// collection, the most common words would otherwise take nine tenths of the time, and say the least.
	likeLeastWords = 6
	likePostings   = 30_000
	// rareTitleWord is the most items that may have a word of a title, for that word alone to make two items alike. It is about
	// the length of a long series.
	rareTitleWord = 10
)

// AlikeWord is a word by which items like others are found. Members exchange it as JSON, so the names of its fields never change.
type AlikeWord struct {
	Term  string `json:"Term"`            // of the index
	Items uint32 `json:"Items"`           // that have it
	Worth uint32 `json:"Worth"`           // what it adds to the score of the given item that has it most often
	Title bool   `json:"Title,omitempty"` // the title of a given item has it, and it may be weak

	weight text.Weight // in that item
}

// isWeak reports whether w makes two items alike only together with another word.
func (w AlikeWord) isWeak() bool { return w.Title && w.Items > rareTitleWord }

// ByLikeWords returns the selected items that have the highest scores for words, of which the rarest one is the first. Of the first
// limit, it leaves out those that are deleted and still indexed. This is Lucene's "more like this": a search for the rarest words of
// the given items, each of which counts the more the rarer it is. REQUIRES: the selection is not lazy. Errors: those of the store.
func ByLikeWords(index *corpus.Index, selected *selection.Selection, words []AlikeWord, limit int) (Ranking, error) {
	alike, err := findAlike(index, selected, words)
	if err != nil {
		return Ranking{}, err
	}
	return alike.best(alike.items, limit), nil
}

// alikeItems are the selected items that some words make alike.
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

// best is ByLikeWords for some of the items.
func (a alikeItems) best(among text.Set, limit int) Ranking {
	top := list.NewTop(limit)
	top.OfferSums(a.postings, among)
	best := appendCandidates(nil, top.Best(), true)
	if a.index.Unindexed() > 0 {
		exists := a.index.Columns.Exists()
		best = slices.DeleteFunc(best, func(c candidate) bool { return !exists.Has(c.number) })
	}
	entries := entriesOf(best)
	for i := range entries {
		entries[i].Full = true // Members without ident.CapTitles merge the lists of shards by that.
	}
	return Ranking{Entries: entries, Total: len(best), ByText: true}
}

// TitleWords returns the terms of the titles of items. Errors: those of the store.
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

// WordsOf returns the words that an index shows of items, each with its weight in the item that has it most often. Errors: those of
// the store.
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

// Frequent returns those of the results of WordsOf and TitleWords that the items contain most often, without their Items.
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

// Rarest returns the rarest of words that others have, too, the rarest one first.
func Rarest(words []AlikeWord, s text.Stats) []AlikeWord {
	for i := range words {
		w := &words[i]
		w.Worth = s.Scores(uint64(w.Items), text.Full)[w.weight]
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
