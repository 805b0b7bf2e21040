package codes

import (
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// Warm does one step of the work that would otherwise fall to the first searches: it loads a segment or
// orders stepCodes codes. Call it repeatedly, with a new view each time. Once it reports done, all codes that
// fit are cached and ordered by list.
func Warm(view *state.View, collection entity.CollectionID, dimension int) (done bool, err error) {
	if dimension == 0 {
		return true, nil
	}
	_, next, err := readIndex(view, collection)
	if err != nil {
		return false, err
	}
	if next == 0 {
		return true, nil
	}

	c, err := cacheOf(view)
	if err != nil {
		return false, err
	}
	return c.warm(source{view, collection, dimension}, next)
}

// warm is Warm for the item numbers below next.
func (c *cache) warm(from source, next uint32) (done bool, err error) {
	centres, err := c.centres(from)
	if err != nil {
		return false, err
	}

	c.account.Lock()
	defer c.account.Unlock()
	revision := from.view.Revision()
	done = true
	for i := range (next-1)/segmentItems + 1 {
		p := part{first: i * segmentItems, stale: allBlocks}
		x := c.use(from)
		s := c.useSlot(from, p.first, next)
		if s == nil {
			continue
		}

		// Stale blocks do not count. They cost little, and under steady writes there are always some.
		ready := s.segment != nil && (centres == nil || s.segment.centres == centres)
		if ready {
			continue
		}

		done = false
		viewIsOld := revision < s.since || centres != x.centres
		if !viewIsOld && !s.busy {
			s.fill(&p, revision)
			return false, c.advance(x, s, p.first, s.step(from, p, centres, true))
		}
	}
	return done, nil
}
