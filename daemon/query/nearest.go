package query

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/vector"
)

const (
	// FusedItems is the number of items of each list that are fused, and of embeddings that are compared exactly.
	FusedItems = 200
	// fusedOffset is added to the ranks of items in fused lists: the larger it is, the less the first ranks matter.
	fusedOffset = 10
	// fusedOne is a score of 1 of a fused list.
	fusedOne = 1_000_000
)

// near is an item whose embedding may be similar.
type near struct {
	id     string
	number uint32
	cosine float64
}

// estimated is an item with the estimate of its code.
type estimated struct {
	estimate int64
	number   uint32
}

// nearest returns the items whose embeddings are most similar to v, best first, without excluded ones: at most limit.
func (f *feed) nearest(v []byte, limit int) ([]near, error) {
	q, ok := vector.NewQuery(v)
	if !ok {
		return nil, nil
	}
	best, err := f.bestCodes(q, vector.CodeBytes(len(v)/entity.FloatBytes), limit)
	if err != nil {
		return nil, err
	}
	top, err := f.compare(v, best)
	slices.SortFunc(top, func(a, b near) int { return cmp.Or(cmp.Compare(b.cosine, a.cosine), cmp.Compare(a.id, b.id)) })
	return top, err
}

// compare returns the candidates with their ids and exact cosines, and reorders them. It reads first the ids and then the
// embeddings in the order of their keys, which is much cheaper than a search of the store for each.
func (f *feed) compare(v []byte, candidates []estimated) (all []near, err error) {
	it := f.view.Iter(nil, nil)
	defer func() { err = errors.Join(err, it.Close()) }()
	slices.SortFunc(candidates, func(a, b estimated) int { return cmp.Compare(a.number, b.number) })
	all = make([]near, len(candidates))
	for i, x := range candidates {
		f.key = entity.AppendNumberKey(f.key[:0], f.c, x.number)
		id, ok, err := it.Get(f.key)
		if err != nil {
			return nil, fmt.Errorf("read the id of item %d: %w", x.number, err)
		}
		if !ok {
			return nil, fmt.Errorf("an embedding of item %d, which does not exist", x.number)
		}
		all[i] = near{id: string(id), number: x.number}
	}
	slices.SortFunc(all, func(a, b near) int { return cmp.Compare(a.id, b.id) })
	angles := vector.NewAngles(v)
	for i, x := range all {
		f.key = entity.AppendEmbeddingKey(f.key[:0], f.c, x.id)
		record, ok, err := it.Get(f.key)
		if err != nil {
			return nil, fmt.Errorf("read embedding of item %q: %w", x.id, err)
		}
		if !ok {
			return nil, fmt.Errorf("a code of item %q, which has no embedding", x.id)
		}
		e, err := entity.DecodeEmbedding(record)
		if err != nil {
			return nil, fmt.Errorf("read embedding of item %q: %w", x.id, err)
		}
		all[i].cosine = angles.Cosine(e.Vector)
	}
	return all, nil
}

// bestCodes scans all codes, of size bytes each. It returns at most limit items that are not excluded, by falling estimate
// and then by rising number.
func (f *feed) bestCodes(q *vector.Query, size, limit int) (best []estimated, err error) {
	best = make([]estimated, 0, limit)
	least := int64(math.MinInt64) // Numbers rise, so an item must exceed the last estimate of a full list.
	it := f.view.Iter(entity.CodesBounds(f.c))
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		block, first := it.Value(), entity.CodesBlock(it.Key())*vector.BlockItems
		if err := vector.CheckBlock(block, size); err != nil {
			return nil, err
		}
		for place, estimate := range q.Above(block, &least) {
			number := first + uint32(place)
			if admitted, err := f.admitsCode(number); err != nil {
				return nil, err
			} else if !admitted {
				continue
			}
			at := sort.Search(len(best), func(i int) bool { return best[i].estimate < estimate })
			best = slices.Insert(best[:min(len(best), limit-1)], at, estimated{estimate, number})
			if len(best) == limit {
				least = best[limit-1].estimate
			}
		}
	}
	return best, nil
}

// admitsCode reports whether the item with a code may be in the result. It reads the store only if the number cannot
// decide that.
func (f *feed) admitsCode(number uint32) (bool, error) {
	if f.seen[number] || f.selects != nil && !f.selects(number) {
		return false, nil
	}
	if len(f.hides) == 0 && len(f.pending.Hides) == 0 {
		return true, nil
	}
	id, _, err := f.itemOf(number) // compare reports an item that does not exist
	if err != nil {
		return false, err
	}
	excluded, err := f.excluded(Ranked{ID: id, number: number})
	return !excluded, err
}

// DimensionError refuses a vector.
type DimensionError struct {
	Collection string
	Have, Want int
}

func (e *DimensionError) Error() string {
	return fmt.Sprintf("collection %q has embeddings of dimension %d, not %d", e.Collection, e.Want, e.Have)
}

// Problem implements api.ClientError.
func (e *DimensionError) Problem() *api.Problem {
	return api.NewProblem(api.CodeDimensionMismatch, e.Error())
}

// byVector returns the items that the filter selects by falling similarity of their embeddings. The score is the cosine.
func (s *search) byVector() (SearchResult, error) {
	f, out, err := s.selected()
	if err != nil {
		return out, err
	}
	all, err := f.nearest(s.r.Vector, max(FusedItems, s.r.Limit))
	if err != nil {
		return out, err
	}
	shares, diverse := map[string]int{}, entity.AppendString(nil, s.r.Diversity.Attribute)
	for _, x := range all {
		if len(out.Hits) >= s.r.Limit {
			break
		}
		hit := Hit{Ranked: Ranked{ID: x.id, Score: x.cosine}}
		if err := f.document(&hit.Ranked); err != nil {
			return out, err
		}
		if value, _ := entity.AttributeOf(hit.Attrs, diverse); s.r.Diversity != (Diversity{}) && !take(shares, value, s.r.Diversity.Most) {
			continue
		}
		out.Hits = append(out.Hits, hit)
	}
	out.Exhausted = len(out.Hits) < s.r.Limit && len(all) >= FusedItems
	return out, nil
}

// merged is the place of an item in a result that is merged from the orders by text and by vector.
type merged struct {
	score        float64
	text, vector int // ranks from 1; 0: none
}

// merge merges the best candidates by text with the items with the most similar embeddings.
func (s *search) merge(candidates []candidate) ([]candidate, error) {
	f := feed{view: s.view, c: s.c.ID, schema: s.c, selects: s.selects}
	all, err := f.nearest(s.r.Vector, FusedItems)
	if err != nil {
		return nil, err
	}
	s.merged = map[uint32]merged{}
	byID := map[string]candidate{}
	var words, vectors []string
	for _, c := range candidates {
		if len(words) == FusedItems {
			break
		}
		r := Ranked{}
		var ok bool
		if r.ID, ok, err = f.itemOf(c.number); err != nil {
			return nil, err
		}
		if !ok {
			continue
		}
		words = append(words, r.ID)
		byID[r.ID] = c
		s.merged[c.number] = merged{text: len(words)}
	}
	for i, x := range all {
		vectors = append(vectors, x.id)
		if _, ok := byID[x.id]; !ok {
			byID[x.id] = candidate{number: x.number}
		}
		m := s.merged[x.number]
		m.vector = i + 1
		s.merged[x.number] = m
	}
	ids, scores := fuse(words, vectors)
	candidates = candidates[:0]
	for _, id := range ids {
		c := byID[id]
		m := s.merged[c.number]
		m.score = float64(scores[id]) / fusedOne
		s.merged[c.number] = m
		candidates = append(candidates, c)
	}
	return candidates, nil
}

// embedding returns the vector of an item; nil: it has none. The result is valid until the next read of the view.
func (f *feed) embedding(id string) ([]byte, error) {
	f.key = entity.AppendEmbeddingKey(f.key[:0], f.c, id)
	record, ok, err := f.view.Get(f.key)
	if err != nil || !ok {
		return nil, err
	}
	e, err := entity.DecodeEmbedding(record)
	if err != nil {
		return nil, fmt.Errorf("read embedding of item %q: %w", id, err)
	}
	return e.Vector, nil
}

// fuse merges ranked lists of ids, best first, by reciprocal rank fusion (G. Cormack et al., 2009): an id's score is the sum
// of 1/(fusedOffset + rank) over the lists, with ranks from 1, times fusedOne. At equal scores, ids are ordered by their
// first place in the lists.
func fuse(lists ...[]string) (ids []string, scores map[string]uint64) {
	scores = map[string]uint64{}
	for _, list := range lists {
		for i, id := range list {
			if _, ok := scores[id]; !ok {
				ids = append(ids, id)
			}
			scores[id] += fusedOne / uint64(fusedOffset+i+1)
		}
	}
	slices.SortStableFunc(ids, func(a, b string) int { return cmp.Compare(scores[b], scores[a]) })
	return ids, scores
}
