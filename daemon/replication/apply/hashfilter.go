package apply

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// A filter grows by filterGrowth once it has more than blockKeys keys per block, where its false positive
	// rate is about 0.1%. Each false positive costs as much as five keyed signals. At maxFilterBlocks, which
	// is 32 MiB for 17 million keys, it stops growing and the rate gradually rises.
	blockKeys       = 32
	filterGrowth    = 8
	minFilterBlocks = 1 << 7
	maxFilterBlocks = 1 << 19

	// An incomplete filter reads fillKeys more keys at every fillEvery-th lookup, which costs about as much as those lookups.
	fillKeys  = 2048
	fillEvery = 64
)

// hashFilter is a blocked Bloom filter (Putze, Sanders and Singler, 2007) for a range of the store whose keys are a prefix and a hash.
// Nearly every lookup of an idempotency key is for a new one. Without the filter, each would read a block from every level of the store.
//
// The filter is only a cache. Lookups fill it from the store in small steps, so neither a start nor a single write waits for a scan.
type hashFilter struct {
	prefix, upper []byte // the bounds of the range

	blocks  [][8]uint64 // A block is one cache line.
	unread  []byte      // the first key not loaded yet, or nil once the filter is complete
	lookups int
}

func newHashFilter(prefix, upper []byte) *hashFilter {
	return &hashFilter{prefix: prefix, upper: upper}
}

// get returns the value under the key with this hash. keys is the number of keys in the range.
func (f *hashFilter) get(store *state.Store, hash [16]byte, keys uint64) (value []byte, found bool, err error) {
	if keys == 0 {
		return nil, false, nil
	}

	f.grow(keys)
	if f.unread != nil && f.lookups%fillEvery == 0 {
		if err := f.fill(store); err != nil {
			return nil, false, err
		}
	}
	f.lookups++

	filled := f.unread == nil || bytes.Compare(hash[:], f.unread[len(f.prefix):]) < 0
	if filled && !f.mayHave(hash) {
		return nil, false, nil
	}
	return store.Get(slices.Concat(f.prefix, hash[:]))
}

// grow replaces the filter with a larger, empty one if it is too small for the given number of keys.
func (f *hashFilter) grow(keys uint64) {
	size := max(len(f.blocks), minFilterBlocks)
	for size < maxFilterBlocks && keys > uint64(size)*blockKeys {
		size *= filterGrowth
	}
	if size != len(f.blocks) {
		f.blocks = make([][8]uint64, size)
		f.unread = f.prefix
	}
}

// fill loads up to fillKeys more keys from store.
func (f *hashFilter) fill(store *state.Store) (err error) {
	view := store.NewView()
	defer closing.Into(&err, view)
	it := view.Iter(f.unread, f.upper)
	defer closing.Into(&err, it)

	more := it.First()
	for n := 0; more && n < fillKeys; n++ {
		var hash [16]byte
		copy(hash[:], it.Key()[len(f.prefix):])
		f.add(hash)
		more = it.Next()
	}

	f.unread = nil
	if more {
		f.unread = bytes.Clone(it.Key())
	}
	return it.Error()
}

// add records a key. REQUIRES: the key is committed before the next call to get, which may rebuild the filter
// from the store.
func (f *hashFilter) add(hash [16]byte) {
	if f.blocks == nil {
		return
	}
	block, bits := f.place(hash)
	for i, bit := range bits {
		block[i] |= 1 << (bit % 64)
	}
}

func (f *hashFilter) mayHave(hash [16]byte) bool {
	block, bits := f.place(hash)
	for i, bit := range bits {
		if block[i]&(1<<(bit%64)) == 0 {
			return false
		}
	}
	return true
}

// place returns the block of a hash, and its bit in each word of the block. Blocks are roughly in the order of the keys, so that fill
// writes to memory almost sequentially.
func (f *hashFilter) place(hash [16]byte) (block *[8]uint64, bits [8]byte) {
	index := uint64(binary.BigEndian.Uint32(hash[:])) * uint64(len(f.blocks)) >> 32

	// One sender's signal keys share a prefix (see command.OnceKey), and would otherwise saturate a single
	// block.
	index ^= uint64(hash[14]^hash[15]) % minFilterBlocks

	return &f.blocks[index], [8]byte(hash[8:])
}
