package apply

import (
	"strings"
	"unsafe"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// rowKey identifies a row. As a map key it allows a lookup by a part of a payload without an allocation.
type rowKey struct {
	collection entity.CollectionID
	id         string
}

// cachedRow is a decoded row. There are many, so the fields are ordered to need no padding.
type cachedRow struct {
	key rowKey
	row entity.Row
	one [1]entity.Total // the memory of row.Totals while the item has only one signal type

	// item and embedding are the new values to be written with the row; nil: unchanged.
	item      *entity.Item
	embedding *entity.Embedding

	// rank is the mass in the row's rank key in the store. The key exists iff ranked; its value is number.
	rank   entity.Mass
	ranked bool
	number uint32
	alias  uint32 // of the row in the store

	// stored reports whether the store has the row's pair; sum is what that pair adds to the digest, or zero.
	stored bool
	sum    state.Sum

	// dirty reports that the row, its item or its embedding was changed since the last commit. removed and
	// cleared report that its item and its embedding were deleted: the commit removes them unless they were
	// written since.
	//
	// Invariant: dirty if item, embedding, removed or cleared is set.
	dirty   bool
	removed bool
	cleared bool

	// bare reports that the collection had no embeddings when the item got its number.
	bare bool

	used bool // since evict last examined the row

	bytes uint16 // as counted in rowCache.bytes; at most rowOverhead, an id and MaxTypes totals
}

// newCachedRow returns the empty row of an item. It copies id.
func newCachedRow(c entity.CollectionID, id string) *cachedRow {
	r := &cachedRow{key: rowKey{c, strings.Clone(id)}}
	r.row.Totals = r.one[:0]
	return r
}

// rowOverhead is about the memory that a row needs besides its id and totals: the struct, and its places in
// the map and the queue.
const rowOverhead = int(unsafe.Sizeof(cachedRow{})) + 72

func (r *cachedRow) size() int {
	n := rowOverhead + len(r.key.id)
	if c := cap(r.row.Totals); c > len(r.one) {
		n += c * int(unsafe.Sizeof(entity.Total{}))
	}
	return n
}

// rowCache holds recently used rows. It evicts by the second-chance rule (F. J. Corbató, A paging experiment
// with the Multics system, 1968), which approximates least recently used; a hit writes only to the row that
// it returns. The cache may exceed its limit while a run is applied; evict shrinks it when no row is dirty.
type rowCache struct {
	limit int // bytes
	bytes int
	rows  map[rowKey]*cachedRow
	queue []*cachedRow // from first on each row once; evict examines the first one next
	first int

	used bool // whether a row was looked up since the last call of Machine.Rest
}

func newRowCache(limit int) *rowCache {
	return &rowCache{limit: limit, rows: map[rowKey]*cachedRow{}}
}

func (c *rowCache) get(key rowKey) (*cachedRow, bool) {
	c.used = true
	r, ok := c.rows[key]
	if ok {
		r.used = true
	}
	return r, ok
}

// add adds r, whose key must not be in c.
func (c *rowCache) add(r *cachedRow) {
	c.rows[r.key] = r
	c.queue = append(c.queue, r)
	c.resize(r)
}

// resize updates the size of r in c after its totals may have grown.
func (c *rowCache) resize(r *cachedRow) {
	n := r.size()
	c.bytes += n - int(r.bytes)
	r.bytes = uint16(n)
}

// evict drops rows until c is within its limit. A row that was used since evict last examined it moves to the
// end of the queue instead. REQUIRES: no row is dirty.
func (c *rowCache) evict() {
	for c.bytes > c.limit {
		r := c.queue[c.first]
		c.queue[c.first] = nil
		c.first++
		if r.used {
			r.used = false
			c.queue = append(c.queue, r)
			continue
		}
		delete(c.rows, r.key)
		c.bytes -= int(r.bytes)
	}
	if c.first > len(c.queue)/2 {
		n := copy(c.queue, c.queue[c.first:])
		clear(c.queue[n:])
		c.queue, c.first = c.queue[:n], 0
	}
}

// Rest releases the memory that only writes need, if no item or signal was written since its last call. It may run
// concurrently with Apply, and never waits for it.
func (m *Machine) Rest() {
	// A commit can wait for disk space indefinitely, and the caller's next flush may be what frees some.
	if !m.committing.TryLock() {
		return
	}
	defer m.committing.Unlock()

	if !m.rows.used && len(m.rows.rows) > 0 {
		m.rows = newRowCache(m.rows.limit)
		m.spareUsers = overlay[userKey, userItems]{}
	}
	m.rows.used = false
}
