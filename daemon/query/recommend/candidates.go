package recommend

import (
	"slices"
	"sync"
)

// candidates collects the users interested in the given items. The neighbours are chosen from them.
type candidates struct {
	keys  ordinals
	all   []neighbour // by ordinal
	ranks []uint64    // scratch
}

// idleCandidates pools candidates values, which take 150 kB each.
var idleCandidates = sync.Pool{New: func() any { return new(candidates) }}

// newCandidates returns an empty set with capacity for room users. The caller must release it.
func newCandidates(room int) *candidates {
	c := idleCandidates.Get().(*candidates)
	c.keys.reset(room)
	c.all = slices.Grow(c.all[:0], room)
	return c
}

func (c *candidates) release() { idleCandidates.Put(c) }

// share records that the user identified by key showed interest in given item k at time. It returns the
// candidate, for the caller to fill in its identity. Items must be recorded in order.
func (c *candidates) share(key uint64, time uint32, k int, weight uint32) *neighbour {
	at := c.keys.add(key)
	if at == len(c.all) {
		c.all = append(c.all, neighbour{anchor: time})
	}

	x := &c.all[at]
	x.overlap += weight
	x.shared |= 1 << k
	return x
}

// finalists returns the top maxNeighbours candidates plus any who tie for last place, in no particular order.
func (c *candidates) finalists() []neighbour {
	if len(c.all) <= maxNeighbours {
		return c.all
	}

	// Invert the ranks so that moveLowest selects the highest.
	c.ranks = resized(c.ranks, len(c.all))
	for i := range c.all {
		c.ranks[i] = ^c.all[i].rank()
	}
	moveLowest(c.ranks, maxNeighbours)
	least := ^slices.Max(c.ranks[:maxNeighbours])

	kept := 0
	for i := range c.all {
		if c.all[i].rank() >= least {
			c.all[kept] = c.all[i]
			kept++
		}
	}
	return c.all[:kept]
}

// breakTies narrows finalists to maxNeighbours, in no particular order. Only the users tied for last place
// need sorting.
func breakTies(finalists []neighbour) []neighbour {
	if len(finalists) <= maxNeighbours {
		return finalists
	}

	least := finalists[0].rank()
	for i := range finalists {
		least = min(least, finalists[i].rank())
	}
	above := 0
	for i := range finalists {
		if finalists[i].rank() > least {
			finalists[above], finalists[i] = finalists[i], finalists[above]
			above++
		}
	}
	slices.SortFunc(finalists[above:], compareNeighbours)
	return finalists[:maxNeighbours]
}
