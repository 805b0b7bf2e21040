// Package codes implements approximate nearest neighbour search over a collection's quantized embeddings
// (codes), using an inverted file (IVF) index.
//
// If the collection has centres (centroids), a search probes only the lists of the nearest ones. The centres
// are replicated through the log (train.go), and a code's list is determined by the code and the centres. The
// result therefore depends only on the view; the cache affects only how fast it is found.
//
// In memory, codes are kept in segments of consecutive item numbers, ordered by list (segment.go). Commits
// only record which blocks they change (cache.go). A search reads those blocks, and any uncached segments,
// from its view. Where codes are not yet ordered by the view's centres, it scores all of them and computes
// list assignments for the few that score high enough.
//
// Searches load, refresh and order the segments in bounded steps, so the package needs no goroutines. Warm
// does this work in advance.
package codes

import (
	"errors"
	"fmt"
	"math"
	"math/bits"

	"github.com/tidaldb/tidal/daemon/index/vector"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// usualLimit is the largest result limit for which a search probes Centres.Probes lists. Larger limits
	// probe proportionally more.
	usualLimit = 200
	// fewItems is the largest number of selected items that a filtered search scores exhaustively.
	fewItems = 10_000
	// lookupCost is the cost of looking up and scoring one code by item number, relative to scoring it in a
	// sequential scan.
	lookupCost = 4
	// shareSample is the number of item numbers sampled to estimate a filter's selectivity.
	shareSample = 256
)

// Request asks for the best codes of a collection.
type Request struct {
	Collection entity.CollectionID
	Dimension  int
	Query      *vector.Query
	Limit      int // at least 1

	// Selects reports whether the filter selects an item. It must be cheap, and is nil if there is no filter.
	Selects func(number uint32) bool
	// Only optionally holds the items that Selects accepts, as a set.
	Only text.Set
	// Admits, if not nil, is a final check on selected items that score high enough.
	Admits func(number uint32) (bool, error)
}

// Search returns the items with the highest estimated similarity, best first, with ties broken by ascending
// item number. It returns fewer than r.Limit only if no more items qualify.
func Search(view *state.View, r Request) ([]vector.Estimated, error) {
	index, next, err := readIndex(view, r.Collection)
	if err != nil || next == 0 {
		return nil, err
	}
	c, err := cacheOf(view)
	if err != nil {
		return nil, err
	}
	s := search{Request: r, source: source{view, r.Collection, r.Dimension}}
	s.centres, err = c.centres(s.source)
	if err != nil {
		return nil, err
	}
	s.parts, err = c.parts(s.source, next, s.centres)
	if err != nil {
		return nil, err
	}
	items, only := max(1, int(index.Items)+int(index.Pending)), r.Only.Len()
	if probes := s.probes(next, items, only); probes > 0 {
		if best, err := s.inLists(s.centres.Nearest(r.Query, probes)); err != nil || len(best) == r.Limit {
			return best, err
		}
	}
	return s.inAll(r.Only != nil && only*lookupCost < items)
}

// readIndex returns the collection's index record and an upper bound on its item numbers, which is 0 if it
// has none.
func readIndex(view *state.View, c entity.CollectionID) (index entity.Index, next uint32, err error) {
	record, ok, err := columns.Get(view, entity.IndexKey(c))
	if err == nil && ok {
		index, err = entity.DecodeIndex(record)
	}
	switch {
	case err != nil:
		return index, 0, fmt.Errorf("read the index: %w", err)
	case !ok: // Derive the bound from the codes themselves.
		it := view.Iter(entity.CodesBounds(c))
		if it.Last() {
			next = uint32(min((uint64(entity.CodesBlock(it.Key()))+1)*vector.BlockItems, math.MaxUint32))
		}
		return index, next, it.Close()
	case index.Next == 0: // all numbers are used
		return index, math.MaxUint32, nil
	}
	return index, index.Next, nil
}

// search is the state of one call of Search.
type search struct {
	Request
	source  source
	centres *vector.Centres // nil if there are no lists
	parts   []part

	best     *vector.Best
	probed   []bool           // indexed by list; nil if all codes are considered
	assigner *vector.Assigner // created on first use
	err      error            // first error from Admits
	buffer   [vector.BlockItems]int64
}

// probes returns the number of lists to probe, or 0 for an exhaustive scan. items is the size of the
// collection, and only is the size of s.Only.
func (s *search) probes(next uint32, items, only int) int {
	if s.centres == nil {
		return 0
	}
	// The more selective the filter, the farther away the nearest matches are.
	selected := items
	if s.Only != nil {
		selected = only
	} else if s.Selects != nil {
		hits := 0
		for i := range uint32(shareSample) {
			if n, _ := bits.Mul32((i+1)*0x9e3779b9, next); s.Selects(n) { // Fibonacci hashing spreads the samples and avoids periodic patterns.
				hits++
			}
		}
		selected = int(int64(items) * int64(hits) / shareSample)
	}
	if s.Selects != nil && selected <= fewItems {
		return 0
	}
	lists := int64(s.centres.Lists())
	probes := int64(s.centres.Probes) * int64(max(s.Limit, usualLimit)) / usualLimit * int64(items) / int64(selected)
	if probes > lists/2 || s.Only != nil && int64(only)*lookupCost*lists <= int64(items)*probes {
		return 0
	}
	return int(probes)
}

// inLists returns the best codes in lists, which are ordered most promising first.
func (s *search) inLists(lists []uint32) ([]vector.Estimated, error) {
	s.best, s.probed = vector.NewBest(s.Limit), make([]bool, s.centres.Lists())
	for _, list := range lists {
		s.probed[list] = true
		for i := range s.parts {
			if p := &s.parts[i]; p.segment != nil && p.segment.centres == s.centres {
				s.sweep(p, p.segment.starts[list], p.segment.starts[list+1], true)
			}
		}
	}
	// The other codes come last, when few of them are good enough to need their lists computed.
	for i := range s.parts {
		if p := &s.parts[i]; p.segment != nil && p.segment.centres != s.centres {
			s.sweep(p, 0, uint32(len(p.segment.places)), false)
		}
	}
	return s.finish()
}

// inAll returns the best codes from an exhaustive scan. If lookup is set, it scores only the items in s.Only.
func (s *search) inAll(lookup bool) ([]vector.Estimated, error) {
	s.best, s.probed = vector.NewBest(s.Limit), nil
	for i := range s.parts {
		switch p := &s.parts[i]; {
		case p.segment == nil:
		case lookup:
			s.lookUp(p)
		default:
			s.sweep(p, 0, uint32(len(p.segment.places)), true)
		}
	}
	return s.finish()
}

// sweep offers the codes at positions [from, to) of p's segment. listed means that they are known to be in a
// probed list.
func (s *search) sweep(p *part, from, to uint32, listed bool) {
	g := p.segment
	for ; from < to && s.err == nil; from += vector.BlockItems {
		estimates := s.buffer[:min(vector.BlockItems, to-from)]
		s.Query.Estimates(estimates, g.codes[int(from)*g.size:])
		for i, estimate := range estimates {
			if estimate < s.best.Least() {
				continue
			}
			at := int(from) + i
			if place := g.places[at]; !p.stale.has(place) {
				s.offer(vector.Estimated{Estimate: estimate, Number: p.first + uint32(place)}, g.code(at), listed)
			}
		}
		if !listed {
			s.err = errors.Join(s.err, s.source.view.Err()) // Assigning lists is slow enough to hit a deadline.
		}
	}
}

// lookUp offers the codes in p's segment that belong to items in s.Only.
func (s *search) lookUp(p *part) {
	g, words := p.segment, s.Only[min(len(s.Only), int(p.first/64)):]
	for i, word := range words[:min(len(words), segmentItems/64)] {
		for ; word != 0; word &= word - 1 {
			place := uint16(64*i + bits.TrailingZeros64(word))
			if at, ok := g.position(place); ok && !p.stale.has(place) {
				s.Query.Estimates(s.buffer[:1], g.codes[at*g.size:])
				s.offer(vector.Estimated{Estimate: s.buffer[0], Number: p.first + uint32(place)}, nil, true)
			}
		}
	}
}

// finish offers the codes of stale and uncached blocks, reading them from the view, and returns the result.
func (s *search) finish() ([]vector.Estimated, error) {
	for i := range s.parts {
		p := &s.parts[i]
		err := s.source.blocks(p.first, p.stale, func(first uint32, block []byte) error {
			least := max(s.best.Least(), math.MinInt64+1) - 1
			for place, estimate := range s.Query.Above(block, &least) {
				code := vector.Code(block, place, s.source.size())
				s.offer(vector.Estimated{Estimate: estimate, Number: first + uint32(place)}, code, s.probed == nil)
			}
			return s.err
		})
		if err != nil {
			return nil, err
		}
	}
	return s.best.Sorted(), s.err
}

// offer adds x to the top results if it qualifies. Unless listed is set, it first checks that code is in a
// probed list.
func (s *search) offer(x vector.Estimated, code []byte, listed bool) {
	if s.err != nil || !s.best.Wants(x) || s.Selects != nil && !s.Selects(x.Number) {
		return
	}
	if !listed {
		if s.assigner == nil {
			s.assigner = s.centres.NewAssigner()
		}
		if !s.probed[s.assigner.List(code)] {
			return
		}
	}
	admitted := true
	if s.Admits != nil {
		admitted, s.err = s.Admits(x.Number)
	}
	if admitted {
		s.best.Add(x)
	}
}
