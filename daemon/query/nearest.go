package query

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/closing"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/codes"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/vector"
)

const (
	// FusedItems is the number of items of each list that are fused, and of candidates of a search by vector.
	FusedItems = 200
)

// near is an item whose embedding may be similar.
type near struct {
	id     string
	number uint32
	cosine float64
	rank   float64 // what it is ordered by: its cosine, unless that is above the ceiling of its estimate
}

func (a near) compare(b near) int {
	if order := cmp.Compare(b.rank, a.rank); order != 0 {
		return order
	}
	return strings.Compare(a.id, b.id)
}

// nearest returns the items whose embeddings are most similar to v, best first, without excluded ones: at most limit.
func (f *feed) nearest(v []byte, limit int) ([]near, error) {
	n, err := f.estimate(v, limit)
	if err != nil {
		return nil, err
	}
	return f.firstNearest(n, 0)
}

// neighbourhood has the items with the highest estimates for a vector.
type neighbourhood struct {
	vector     []byte
	query      *vector.Query
	candidates []vector.Estimated // the best one first
	more       bool               // there are further items
}

// estimate returns the neighbourhood of v, without excluded items: at most limit.
func (f *feed) estimate(v []byte, limit int) (neighbourhood, error) {
	q, ok := vector.NewQuery(v)
	if !ok {
		return neighbourhood{}, nil
	}
	r := codes.Request{Collection: f.c, Dimension: len(v) / entity.FloatBytes, Query: q, Limit: limit + 1, Selects: f.selects, Admits: f.admitsNumber}
	if f.members != nil {
		r.Only = f.members.set
	}
	candidates, err := codes.Search(f.view, r)
	if err != nil {
		return neighbourhood{}, fmt.Errorf("estimate embeddings: %w", err)
	}
	return neighbourhood{v, q, candidates[:min(len(candidates), limit)], len(candidates) > limit}, nil
}

// firstNearest returns the first few items of a neighbourhood by their cosines; 0: all of them.
//
// Reading embeddings is most of the cost of a search, so it stops where the ceilings of the estimates show that no further
// candidate is among the first ones. The rare item whose cosine is above its ceiling is ordered by the ceiling. That makes the
// result for any few the beginning of one and the same list, so pages neither repeat nor skip an item.
func (f *feed) firstNearest(around neighbourhood, few int) (top []near, err error) {
	v, candidates := around.vector, around.candidates
	if len(candidates) == 0 {
		return nil, nil
	}
	ceiling := func(x vector.Estimated) float64 { return around.query.Ceiling(x.Estimate, len(v)/entity.FloatBytes) }
	if few == 0 || !around.more {
		few, ceiling = len(candidates), func(vector.Estimated) float64 { return math.Inf(1) }
	}
	c := comparer{feed: f, angles: vector.NewAngles(v), embeddings: f.view.Iter(nil, nil)}
	defer closing.Into(&err, c.embeddings)
	for n := min(2*few, len(candidates)); n > 0; {
		if top, err = c.compare(top, candidates[:n], ceiling); err != nil {
			return nil, err
		}
		slices.SortFunc(top, near.compare)
		top, candidates = top[:min(len(top), few)], candidates[n:]
		n = sort.Search(len(candidates), func(i int) bool { return ceiling(candidates[i]) < top[len(top)-1].rank })
	}
	return top, nil
}

// comparer compares the embeddings of items with a vector exactly.
type comparer struct {
	*feed
	angles     vector.Angles
	embeddings *state.Iter
}

// compare appends the candidates to all, and reorders them. It reads the embeddings that are not in memory in the order of
// their keys, which is much cheaper than a search of the store for each.
func (c *comparer) compare(all []near, candidates []vector.Estimated, ceiling func(vector.Estimated) float64) ([]near, error) {
	slices.SortFunc(candidates, func(a, b vector.Estimated) int { return cmp.Compare(a.Number, b.Number) })
	all = slices.Grow(all, len(candidates))
	for _, x := range candidates {
		id := c.table.ID(x.Number)
		if id == "" {
			return nil, fmt.Errorf("an embedding of item %d, which does not exist", x.Number)
		}
		all = append(all, near{id: id, number: x.Number, rank: ceiling(x)})
	}
	added := all[len(all)-len(candidates):]
	slices.SortFunc(added, func(a, b near) int { return strings.Compare(a.id, b.id) })
	for i := range added {
		x := &added[i]
		c.key = entity.AppendEmbeddingKey(c.key[:0], c.c, x.id)
		record, ok, err := columns.GetThrough(c.view, c.embeddings.Get, c.key)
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
		x.cosine = c.angles.Cosine(e.Vector)
		x.rank = min(x.rank, x.cosine)
	}
	return all, nil
}

// admitsNumber reports whether a selected item may be in the result. It reads the store only if the number cannot decide that.
func (f *feed) admitsNumber(number uint32) (bool, error) {
	if f.seen[number] {
		return false, nil
	}
	if len(f.hides) == 0 && len(f.pending.Hides) == 0 {
		return true, nil
	}
	excluded, err := f.excluded(Ranked{ID: f.table.ID(number), number: number}) // compare reports an item that does not exist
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

// neighbours returns the neighbourhood of the request's vector among the items that the filter selects. f ranks it.
func (s *search) neighbours() (f *feed, around neighbourhood, err error) {
	f = s.newFeed()
	s.restrict(f)
	around, err = f.estimate(s.r.Vector, s.r.ListDepth())
	if around.more {
		s.truncate(api.TruncatedResults)
	}
	return f, around, err
}

// byVector returns the items that the filter selects by falling similarity of their embeddings. The score is the cosine.
func (s *search) byVector() (out SearchResult, err error) {
	f, around, err := s.neighbours()
	if err != nil {
		return out, err
	}
	out.Matches = len(around.candidates)
	if err := describeList(s, &out, around.candidates, func(x vector.Estimated) uint32 { return x.Number }); err != nil {
		return out, err
	}
	few := max(s.needed(), 1)
	if s.r.Diversity != (Diversity{}) || s.r.Common != nil { // the lists of shards are merged by their cosines
		few = 0
	}
	all, err := f.firstNearest(around, few)
	if err != nil {
		return out, err
	}
	shares := s.r.Diversity.shares()
	for _, x := range all {
		if len(out.Hits) >= s.r.Limit {
			break
		}
		if s.r.Shown.Has(x.id) {
			continue
		}
		hit := Hit{Ranked: Ranked{ID: x.id, Score: x.cosine, number: x.number}, Full: s.r.ByVector}
		if err := f.document(&hit.Ranked); err != nil {
			return out, err
		}
		if !shares.take(hit.Attrs) {
			out.Passed = true
			continue
		}
		if err := hold(s.view, hit.Attrs); err != nil {
			return out, err
		}
		out.Hits = append(out.Hits, hit)
	}
	out.Exhausted = len(out.Hits) < s.r.Limit && around.more
	return out, nil
}

// byBoth completes out with the best items by text, merged with the items with the most similar embeddings.
func (s *search) byBoth(out SearchResult) (SearchResult, error) {
	depth := s.r.ListDepth()
	words, full, some, err := s.best(depth)
	if err != nil {
		return out, err
	}
	if some > depth {
		s.truncate(api.TruncatedResults)
	}
	f, around, err := s.neighbours()
	if err != nil {
		return out, err
	}
	all, err := f.firstNearest(around, 0)
	if err != nil {
		return out, err
	}
	vectors := make([]candidate, len(all))
	for i, x := range all {
		vectors[i] = candidate{number: x.number, all: s.r.AllWords}
	}
	var candidates []candidate
	s.merged = map[uint32]fused[candidate]{}
	for _, x := range fuse(nil, words[:min(len(words), depth)], vectors, 1, func(c *candidate) uint32 { return c.number }) {
		s.merged[x.item.number] = x
		candidates = append(candidates, *x.item)
	}
	out.Matches, out.Full = len(candidates), full > 0
	if err := describeList(s, &out, candidates, func(c candidate) uint32 { return c.number }); err != nil {
		return out, err
	}
	err = s.hits(&out, candidates, len(candidates))
	return out, err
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
