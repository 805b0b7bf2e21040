// Package codes finds the embeddings of a collection whose codes have the highest estimates for a query.
//
// If the state has centres for the collection, a search considers only the codes in the lists of the nearest ones. The centres
// come from the log (train.go), and the list of a code follows from the code and the centres. So the result is a function of the
// view alone, and what is in memory only decides how fast it is found.
//
// In memory the codes are kept in segments of consecutive item numbers, ordered by list (segment.go). Commits only note which
// blocks they change (cache.go). A search reads those blocks, and segments that are not in memory, from its view. Where codes
// are not ordered by the view's centres, it estimates all of them, and computes the lists of the few that are good enough.
// Searches load, refresh and order the segments in bounded steps, so the package has no goroutines. Warm takes these steps in advance.
//
// Callers: query (searches, warming), member (training).
package codes

import (
	"errors"
	"fmt"
	"math"
	"math/bits"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/text"
	"github.com/tidaldb/tidal/daemon/vector"
)

const (
	// usualLimit is the limit up to which a search probes as many lists as the centres say. Above it, it probes more.
	usualLimit = 200
	// fewItems is the number of items up to which a search with a filter estimates all of them.
	fewItems = 10_000
	// lookupCost is how many codes that follow each other are estimated in the time of one that is found by its number.
	lookupCost = 4
	// shareSample is how many item numbers are tried to learn which share of the items a search selects.
	shareSample = 256
)

// Request asks for the best codes of a collection.
type Request struct {
	Collection entity.CollectionID
	Dimension  int
	Query      *vector.Query
	Limit      int // at least 1

	// Selects reports whether a filter selects an item, and is cheap; nil: there is no filter.
	Selects func(number uint32) bool
	// Only lists the items that Selects selects; nil: they are not listed.
	Only text.Set
	// Admits has the last word on the selected items that are good enough; nil: it admits all.
	Admits func(number uint32) (bool, error)
}

// Search returns the items with the highest estimates, the best one first, and by rising number among equal ones. There are fewer
// than r.Limit only if the collection has no more that r admits. Errors: those of the store and of r.Admits.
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

// readIndex returns the index of a collection, and a bound of its item numbers; 0: it has none.
func readIndex(view *state.View, c entity.CollectionID) (index entity.Index, next uint32, err error) {
	record, ok, err := columns.Get(view, entity.IndexKey(c))
	if err == nil && ok {
		index, err = entity.DecodeIndex(record)
	}
	switch {
	case err != nil:
		return index, 0, fmt.Errorf("read the index: %w", err)
	case !ok: // then only the codes themselves tell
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
	centres *vector.Centres // nil: there are no lists
	parts   []part

	best     *vector.Best
	probed   []bool           // by list; nil: all codes are considered
	assigner *vector.Assigner // nil: not used yet
	err      error            // the first one of Admits
	buffer   [vector.BlockItems]int64
}

// probes returns in how many lists to look; 0: at all codes. The collection has so many items, and s.Only so many of them.
func (s *search) probes(next uint32, items, only int) int {
	if s.centres == nil {
		return 0
	}
	// The fewer items are selected, the farther away are the nearest ones.
	selected := items
	if s.Only != nil {
		selected = only
	} else if s.Selects != nil {
		hits := 0
		for i := range uint32(shareSample) {
			if n, _ := bits.Mul32((i+1)*0x9e3779b9, next); s.Selects(n) { // the golden ratio spreads them, and meets no period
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

// inLists returns the best codes of some lists, of which the first ones are the most promising.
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

// inAll returns the best of all codes. With lookup, it looks up those of s.Only instead of estimating the others too.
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

// sweep offers the codes at the positions [from, to) of a segment. listed: they are known to be among those to consider.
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
			s.err = errors.Join(s.err, s.source.view.Err()) // computing lists takes long enough to meet a deadline
		}
	}
}

// lookUp offers the codes that a segment has of s.Only.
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

// finish offers the codes that are not in memory as the view has them, and returns the result.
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

// offer adds an item to the best ones if it belongs there. Unless it is listed, that also depends on the list of its code.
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
