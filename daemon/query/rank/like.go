package rank

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/tidaldb/tidal/daemon/index/vector"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// ByUsers returns up to limit selected items that enough users of the seed items also interacted with, best
// first. It does not read ids. REQUIRES: the selection is not lazy.
func ByUsers(c *corpus.Corpus, selected *selection.Selection, affinity *Affinity, limit int) (Ranking, error) {
	var entries []Entry
	exists := c.Columns.Exists()
	for x := range affinity.liked.All() {
		if len(entries) >= limit {
			break
		}
		if x.Users < c.Schema.UsersForLike() || !exists.Has(x.Number) || !selected.Has(x.Number) {
			continue
		}

		admitted, err := selected.AdmitsNumber(x.Number)
		if err != nil {
			return Ranking{}, err
		}
		if admitted {
			entries = append(entries, Entry{Number: x.Number, Score: float64(x.Score) / recommend.One, rating: x.Score})
		}
	}
	return Ranking{Entries: entries, Total: len(entries)}, nil
}

// Given holds the seed items of a similar-items feed.
type Given struct {
	IDs     []string
	Numbers []uint32
}

// Like ranks the selected items by similarity to given. It fuses three lists: collaborative filtering,
// embedding similarity and text similarity. The caller uses only the first examined items. s may be nil.
// REQUIRES: the selection is not lazy.
func (s *Steering) Like(index *corpus.Index, selected *selection.Selection, affinity *Affinity, given Given, examined int) (Ranking, error) {
	mean, err := meanDirection(index.Items, given.IDs)
	if err != nil {
		return Ranking{}, err
	}
	around, err := Around(index.Corpus, selected, mean, FusedItems)
	if err != nil {
		return Ranking{}, err
	}
	words, err := likeWordsOf(index, given)
	if err != nil {
		return Ranking{}, fmt.Errorf("find similar texts: %w", err)
	}

	return s.fuse(Fusion{TextDivisor: LikeTextDivisor, Depth: FusedItems, Examined: examined}, func(s *Steering) (Lists[Entry], error) {
		users, usersErr := s.ByUsers(index.Corpus, selected, affinity, FusedItems)
		vectors, vectorsErr := s.Nearest(around, selected, FusedItems, 0)
		lists := Lists[Entry]{Users: users.Entries, Vectors: vectors.Entries}
		if err := cmp.Or(usersErr, vectorsErr); err != nil || len(words) == 0 {
			return lists, err
		}

		texts, err := s.ByLikeWords(index, selected, words, FusedItems)
		lists.Texts = texts.Entries
		return lists, err
	})
}

// meanDirection returns the mean embedding of the items with the given ids, or nil if none has a non-zero
// embedding.
func meanDirection(items corpus.Items, ids []string) ([]byte, error) {
	var directions [][]byte
	for _, id := range ids {
		v, err := Direction(items, id)
		if err != nil {
			return nil, err
		}
		if v != nil {
			directions = append(directions, v)
		}
	}
	if len(directions) == 0 {
		return nil, nil
	}
	return vector.Mean(directions), nil
}

// Direction returns a copy of an item's embedding, or nil if it is missing or the zero vector.
func Direction(items corpus.Items, id string) ([]byte, error) {
	v, err := items.Embedding(id)
	if err != nil || !(vector.Dot(v, v) > 0) {
		return nil, err
	}
	return bytes.Clone(v), nil
}

// likeWordsOf returns the words to search for to find items similar to given.
func likeWordsOf(index *corpus.Index, given Given) ([]AlikeWord, error) {
	most, err := WordsOf(index, given.Numbers)
	if err != nil {
		return nil, err
	}
	titles, err := TitleWords(index.Corpus, given.IDs)
	if err != nil {
		return nil, err
	}

	words := Frequent(most, titles)
	for i := range words {
		head, err := index.Postings.Head([]byte(words[i].Term))
		if err != nil {
			return nil, err
		}
		words[i].Items = head.Items
	}
	return Telling(words, len(given.IDs), index.Stats), nil
}

// Unshown returns the first limit entries of r that were not on an earlier page, with their ids filled in.
func (r Ranking) Unshown(c *corpus.Corpus, shown selection.Shown, limit int) Ranking {
	var entries []Entry
	for _, x := range r.Entries {
		if len(entries) >= limit {
			break
		}
		if x.ID == "" {
			x.ID = c.Columns.ID(x.Number)
		}
		if !shown.Has(x.ID) {
			entries = append(entries, x)
		}
	}
	return Ranking{Entries: entries, Total: len(entries)}
}
