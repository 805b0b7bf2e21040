package codes

import (
	"bytes"
	"errors"
	"fmt"
	"math/bits"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/index/vector"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// source reads the codes and the centres of a collection from a view.
type source struct {
	view       *state.View
	collection entity.CollectionID
	dimension  int
}

// size returns the size of a code in bytes.
func (s source) size() int { return vector.CodeBytes(s.dimension) }

// centres returns nil if the collection has none.
func (s source) centres() (*vector.Centres, error) {
	record, ok, err := s.view.Get(entity.CentresKey(s.collection))
	if err != nil || !ok {
		return nil, err
	}
	c, err := vector.DecodeCentres(bytes.Clone(record))
	if err == nil && c.Dimension() != s.dimension {
		return nil, fmt.Errorf("centres of dimension %d, not %d", c.Dimension(), s.dimension)
	}
	return c, err
}

// blockSet is a set of the blocks of a segment.
type blockSet [segmentBlocks / 64]uint64

var allBlocks = func() (all blockSet) {
	for i := range all {
		all[i] = ^uint64(0)
	}
	return all
}()

func (b *blockSet) add(block int) { b[block/64] |= 1 << (block % 64) }

// has reports whether b contains the block of the item at place.
func (b *blockSet) has(place uint16) bool {
	block := place / vector.BlockItems
	return b[block/64]>>(block%64)&1 == 1
}

func (b *blockSet) len() (n int) {
	for _, word := range b {
		n += bits.OnesCount64(word)
	}
	return n
}

// blocks calls do for each non-empty block in some, passing the block's first item number. The segment starts
// at item number first. Each block has been validated, and must not be used after do returns.
func (s source) blocks(first uint32, some blockSet, do func(first uint32, block []byte) error) (err error) {
	if some == (blockSet{}) {
		return nil
	}
	key := func(block int) []byte {
		return entity.AppendCodesKey(nil, s.collection, first/vector.BlockItems+uint32(block))
	}
	it := s.view.Iter(key(0), key(segmentBlocks))
	defer closing.Into(&err, it)
	checked := func(number uint32, block []byte) error {
		if err := errors.Join(it.Error(), vector.CheckBlock(block, s.size())); err != nil {
			return err
		}
		return do(number*vector.BlockItems, block)
	}
	if some == allBlocks {
		for ok := it.First(); ok && err == nil; ok = it.Next() {
			err = checked(entity.CodesBlock(it.Key()), it.Value())
		}
		return err
	}
	for i, word := range some {
		for ; word != 0; word &= word - 1 {
			k := key(64*i + bits.TrailingZeros64(word))
			block, ok, err := it.Get(k)
			if err == nil && ok {
				err = checked(entity.CodesBlock(k), block)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
