package state

import (
	"encoding/binary"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// The flush runs beside the reads of a member, so the test takes its two steps itself: the loan, and Pebble's reservation for the batch.
func TestHeadroom_KeepsBlocksCachedDuringALargeFlush(t *testing.T) {
	t.Parallel()
	const cacheBytes = flushBytes
	opts := Options{FS: vfs.NewMem(), Dir: "state", CacheBytes: cacheBytes}
	key := func(n uint64) []byte { return binary.BigEndian.AppendUint64([]byte{3}, n) }
	err := Create(opts, positionAt(0), func(b *Batch) error {
		for n := range uint64(1000) {
			b.Set(key(n), make([]byte, 100))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	s, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}

	endLoan := s.headroom.lend()
	endFlush := s.headroom.cache.Reserve(cacheBytes)
	before := pebbleOf(s).Metrics().BlockCache.Misses
	for n := range uint64(1000) {
		if _, ok, err := s.Get(key(n)); !ok || err != nil {
			t.Errorf("key %d: found %t, %v", n, ok, err)
		}
	}
	misses := pebbleOf(s).Metrics().BlockCache.Misses - before
	endFlush()
	endLoan()

	if misses > 100 {
		t.Errorf("1,000 lookups in 100 KB have missed the cache %d times, want at most 100", misses)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}
