package entity

import (
	"encoding/binary"
	"math"
)

// An alias identifies an item in interaction records if a signal for it arrived before it had a number. The
// item keeps its alias until it is deleted, so no records need rewriting when the item is created. Numbers
// are not assigned early instead, because they are dense and reflect creation order.
//
// An item that is withdrawn keeps its former number as its alias, unless it has one already. It gets a new number if it
// returns, because the index never reuses one. Only these aliases are below FirstAlias, and they require the sync capability.
//
// A collection stores three kinds of alias records, all of which require the finding capability:
//
//	count   the number of aliases assigned: u32
//	id      the item's id, for each alias in use
//	blocks  the item numbers for AliasBlockItems consecutive aliases, each u32; 0 if there is no such item
//
// Values are little-endian. All-zero blocks are not stored.
const (
	// FirstAlias is the lowest alias that is not a former number. Item numbers in interaction records are always below it.
	FirstAlias = 1 << 31

	AliasBlockItems = 256
	AliasBlockBytes = AliasBlockItems * numberBytes
)

// AliasCountKey returns the key for a collection's alias count.
func AliasCountKey(c CollectionID) []byte {
	return appendPrefix(nil, tableAlias, c)
}

// AliasKey returns the key that maps alias to an item id. Those of former numbers follow all others, because they would
// otherwise collide with blocks.
func AliasKey(c CollectionID, alias uint32) []byte {
	key := AliasCountKey(c)
	if alias < FirstAlias {
		key = binary.BigEndian.AppendUint32(key, math.MaxUint32)
	}
	return binary.BigEndian.AppendUint32(key, alias)
}

// FormerNumberBounds returns the half-open range of the AliasKeys of a collection's former numbers.
func FormerNumberBounds(c CollectionID) (lower, upper []byte) {
	return AliasKey(c, 0), append(AliasKey(c, FirstAlias-1), 0)
}

// AliasBlockKey returns the key of an alias block. It cannot collide with an AliasKey, because block is below
// FirstAlias.
func AliasBlockKey(c CollectionID, block uint32) []byte {
	return binary.BigEndian.AppendUint32(AliasCountKey(c), block)
}

// AliasPlace returns the block and byte offset at which alias's item number is stored. The subtraction wraps around for
// former numbers, so their blocks follow those of the other aliases.
func AliasPlace(alias uint32) (block uint32, offset int) {
	return (alias - FirstAlias) / AliasBlockItems, int(alias%AliasBlockItems) * numberBytes
}

// HistoryItemID returns the id of the item that a number or an alias in an interaction record stands for. ok is false if
// that item has been deleted. get reads a key of the state.
func HistoryItemID(get func(key []byte) ([]byte, bool, error), c CollectionID, item uint32) (id []byte, ok bool, err error) {
	if item < FirstAlias {
		id, ok, err = get(AppendNumberKey(nil, c, item))
		if ok || err != nil {
			return id, ok, err
		}
	}
	return get(AliasKey(c, item))
}
