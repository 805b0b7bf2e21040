package state

import "github.com/cockroachdb/pebble/v2"

// headroom is a part of the block cache that only a flush uses.
//
// Pebble takes the size of a large batch out of its cache until that batch is flushed. A layer can be as large as the cache. Without any
// cache, each lookup would read the Bloom filter of a whole table again, and a merge of postings makes thousands of lookups.
type headroom struct {
	cache interface {
		Reserve(bytes int) (release func())
	}
	bytes   int
	release func() // ends the reservation that keeps blocks out of it; nil: there is no headroom
}

// newBlockCache returns the block cache of a store whose layers have up to layerBytes, and makes h its headroom.
// The caller owns its reference.
func newBlockCache(h *headroom, o Options, layerBytes int64) *pebble.Cache {
	if o.Foreground { // Nothing reads during a flush.
		return pebble.NewCache(o.CacheBytes)
	}

	h.bytes = int(layerBytes / 2)
	cache := pebble.NewCache(o.CacheBytes + int64(h.bytes))
	h.cache = cache
	h.release = cache.Reserve(h.bytes)
	return cache
}

// lend adds the headroom to the cache until end is called. REQUIRES: the store is open, and no other flush runs.
func (h *headroom) lend() (end func()) {
	if h.release == nil {
		return func() {}
	}

	h.release()
	return func() { h.release = h.cache.Reserve(h.bytes) }
}
