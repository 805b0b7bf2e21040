package rank

import (
	"bytes"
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
}

// Like fuses three lists of the selected items: those that users have interacted with besides the given ones, those with the most similar
// embeddings, and those with the most similar texts. REQUIRES: the selection is not lazy. Errors: those of the store.
func Like(index *corpus.Index, selected *selection.Selection, affinity *Affinity, given Given) (Ranking, error) {
	users, err := ByUsers(index.Corpus, selected, affinity, FusedItems)
	if err != nil {
		return Ranking{}, err
	}
	vectors, err := likeByVector(index.Corpus, selected, given.IDs)
	if err != nil {
		return Ranking{}, err
	}
	texts, err := likeByText(index, selected, given)
	if err != nil {
		return Ranking{}, fmt.Errorf("find similar texts: %w", err)
	}

	entries := fuseEntries(users.Entries, texts.Entries, vectors.Entries, LikeTextDivisor)
	return Ranking{Entries: entries, Total: len(entries)}, nil
}

func likeByVector(c *corpus.Corpus, selected *selection.Selection, ids []string) (Ranking, error) {
	var directions [][]byte
	for _, id := range ids {
		v, err := Direction(c.Items, id)
		if err != nil {
			return Ranking{}, err
		}
		if v != nil {
			directions = append(directions, v)
		}
	}
	if len(directions) == 0 {
		return Ranking{}, nil
	}

	around, err := Around(c, selected, vector.Mean(directions), FusedItems)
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

func likeByText(index *corpus.Index, selected *selection.Selection, given Given) (Ranking, error) {
	most, err := WordsOf(index, given.Numbers)
	if err != nil {
		return Ranking{}, err
	}
	titles, err := TitleWords(index.Corpus, given.IDs)
	if err != nil {
		return Ranking{}, err
	}

	words := Frequent(most, titles)
	for i := range words {
		head, err := index.Postings.Head([]byte(words[i].Term))
		if err != nil {
			return Ranking{}, err
		}
		words[i].Items = head.Items
	}
	words = Rarest(words, index.Stats)
	if len(words) == 0 {
		return Ranking{}, nil
	}
	return ByLikeWords(index, selected, words, FusedItems)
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
