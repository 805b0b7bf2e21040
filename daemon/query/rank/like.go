package rank

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/selection"
	"github.com/tidaldb/tidal/daemon/recommend"
	"github.com/tidaldb/tidal/daemon/vector"
)

// ByUsers returns the selected items that enough users have interacted with besides the given ones, best first: at most limit. It reads
// no ids. REQUIRES: the selection is not lazy. Errors: those of the store.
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

// Given are the items that others are to be like.
type Given struct {
	IDs     []string
	Numbers []uint32
	// ByTitles chooses their words by Telling, and not by Rarest.
	ByTitles bool
}

// Like fuses three lists of the selected items: those that users have interacted with besides the given ones, those with the most similar
// embeddings, and those with the most similar texts. The caller examines only so many first items. s may be nil. REQUIRES: the selection is
// not lazy. Errors: those of the store.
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

// meanDirection returns the mean of the embeddings of items; nil: none has a direction.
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

// nearestOf returns the selected items with the highest cosines for a vector, at most limit.
func nearestOf(c *corpus.Corpus, selected *selection.Selection, v []byte, limit int) (Ranking, error) {
	around, err := Around(c, selected, v, limit)
	if err != nil {
		return Ranking{}, err
	}
	return around.Nearest(0)
}

// Direction returns a copy of the embedding of an item; nil: it has none, or one without a direction. Errors: those of the store.
func Direction(items corpus.Items, id string) ([]byte, error) {
	v, err := items.Embedding(id)
	if err != nil || !(vector.Dot(v, v) > 0) {
		return nil, err
	}
	return bytes.Clone(v), nil
}

// likeWordsOf returns the words by which items like the given ones are found.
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
	if given.ByTitles {
		return Telling(words, len(given.IDs), index.Stats), nil
	}
	return Rarest(words, index.Stats), nil
}

// Unshown returns the first entries of r that were on no earlier page, at most limit, with their ids.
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
