package rank

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/tidaldb/tidal/daemon/index/vector"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/codes"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// Neighbourhood holds a vector's approximate nearest neighbours, as estimated from their quantized codes.
type Neighbourhood struct {
	corpus     *corpus.Corpus
	vector     []byte
	query      *vector.Query
	candidates []vector.Estimated // the best one first
	// More reports that there are further items.
	More bool
}

// Around returns up to limit approximate nearest neighbours of v among the selected items. REQUIRES: the
// selection is not lazy.
func Around(c *corpus.Corpus, selected *selection.Selection, v []byte, limit int) (Neighbourhood, error) {
	if len(v) == 0 {
		return Neighbourhood{}, nil
	}
	q, ok := vector.NewQuery(v)
	if !ok {
		return Neighbourhood{}, nil
	}

	r := codes.Request{
		Collection: c.Schema.ID, Dimension: len(v) / entity.FloatBytes, Query: q, Limit: limit + 1,
		Only: selected.Members(), Admits: selected.AdmitsNumber,
	}
	if selected.Restricts() {
		r.Selects = selected.Has
	}
	candidates, err := codes.Search(c.View, r)
	if err != nil {
		return Neighbourhood{}, fmt.Errorf("estimate embeddings: %w", err)
	}
	return Neighbourhood{c, v, q, candidates[:min(len(candidates), limit)], len(candidates) > limit}, nil
}

// Numbers returns the neighbours' item numbers.
func (n Neighbourhood) Numbers() []uint32 {
	numbers := make([]uint32, len(n.candidates))
	for i, x := range n.candidates {
		numbers[i] = x.Number
	}
	return numbers
}

// Nearest rescores the candidates by exact cosine similarity and returns the top few, or all of them if few
// is 0.
//
// Reading embeddings dominates the cost of a search, so it stops once the ceilings on the estimates show that
// no remaining candidate can make the top. The rare item whose cosine exceeds its ceiling is ordered by the
// ceiling. The result is thus a prefix of the same list for every value of few, so pages never repeat or skip
// an item.
func (n Neighbourhood) Nearest(few int) (_ Ranking, err error) {
	candidates := slices.Clone(n.candidates)
	if len(candidates) == 0 {
		return Ranking{Cut: n.More}, nil
	}
	ceiling := func(x vector.Estimated) float64 { return n.query.Ceiling(x.Estimate, len(n.vector)/entity.FloatBytes) }
	if few == 0 || !n.More {
		few, ceiling = len(candidates), func(vector.Estimated) float64 { return math.Inf(1) }
	}

	c := comparer{corpus: n.corpus, angles: vector.NewAngles(n.vector)}
	var top []near
	for next := min(2*few, len(candidates)); next > 0; {
		top, err = c.compare(top, candidates[:next], ceiling)
		if err != nil {
			return Ranking{}, err
		}
		slices.SortFunc(top, near.compare)
		top, candidates = top[:min(len(top), few)], candidates[next:]
		next = sort.Search(len(candidates), func(i int) bool { return ceiling(candidates[i]) < top[len(top)-1].rank })
	}

	entries := make([]Entry, len(top))
	for i, x := range top {
		entries[i] = Entry{Number: x.number, ID: x.id, Score: x.cosine}
	}
	return Ranking{Entries: entries, Total: len(entries), Cut: n.More}, nil
}

// near is an item whose embedding may be similar.
type near struct {
	id     string
	number uint32
	cosine float64
	rank   float64 // sort key: the cosine, capped at the estimate's ceiling
}

func (a near) compare(b near) int {
	if order := cmp.Compare(b.rank, a.rank); order != 0 {
		return order
	}
	return strings.Compare(a.id, b.id)
}

// comparer computes the exact similarity between item embeddings and a vector.
type comparer struct {
	corpus *corpus.Corpus
	angles vector.Angles
	key    []byte // scratch
}

// compare scores candidates, which it reorders, and appends them to all. It reads uncached embeddings in key
// order, which is much cheaper than point lookups.
func (c *comparer) compare(all []near, candidates []vector.Estimated, ceiling func(vector.Estimated) float64) ([]near, error) {
	slices.SortFunc(candidates, func(a, b vector.Estimated) int { return cmp.Compare(a.Number, b.Number) })
	all = slices.Grow(all, len(candidates))
	for _, x := range candidates {
		id := c.corpus.Columns.ID(x.Number)
		if id == "" {
			return nil, fmt.Errorf("an embedding of item %d, which does not exist", x.Number)
		}
		all = append(all, near{id: id, number: x.Number, rank: ceiling(x)})
	}

	added := all[len(all)-len(candidates):]
	slices.SortFunc(added, func(a, b near) int { return strings.Compare(a.id, b.id) })
	for i := range added {
		x := &added[i]
		embedding, err := c.embedding(x.id)
		if err != nil {
			return nil, err
		}
		x.cosine = c.angles.Cosine(embedding)
		x.rank = min(x.rank, x.cosine)
	}
	return all, nil
}

func (c *comparer) embedding(id string) ([]byte, error) {
	c.key = entity.AppendEmbeddingKey(c.key[:0], c.corpus.Schema.ID, id)
	record, ok, err := c.corpus.Columns.Record(c.key)
	if err == nil && !ok {
		return nil, fmt.Errorf("a code of item %q, which has no embedding", id)
	}

	var e entity.Embedding
	if err == nil {
		e, err = entity.DecodeEmbedding(record)
	}
	if err != nil {
		return nil, fmt.Errorf("read embedding of item %q: %w", id, err)
	}
	return e.Vector, nil
}
