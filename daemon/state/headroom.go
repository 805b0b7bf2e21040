package state

import "github.com/cockroachdb/pebble/v2"

// headroom is extra block cache capacity that is only available during a flush.
//
// Pebble subtracts a large batch's size from its cache until the batch is flushed, and a layer can be as
// large as the whole cache. With no cache left, each lookup would reread an SSTable's entire Bloom filter,
// and merging posting lists performs thousands of lookups.
type headroom struct {
	cache interface {
		Reserve(bytes int) (release func())
	}
	bytes   int
	release func() // releases the reservation that keeps it empty; nil if there is no headroom
}

// newBlockCache creates the block cache for a store whose layers hold up to layerBytes, and initializes h as
// its headroom. The caller owns the cache's reference.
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
