package entity

import "encoding/binary"

// An alias identifies an item in interaction records if a signal for it arrived before it had a number. The
// item keeps its alias until it is deleted, so no records need rewriting when the item is created. Numbers
// are not assigned early instead, because they are dense and reflect creation order.
//
// A collection stores three kinds of alias records, all of which require the finding capability:
//
//	count   the number of aliases assigned: u32
//	id      the item's id, for each alias in use
//	blocks  the item numbers for AliasBlockItems consecutive aliases, each u32; 0 if there is no such item
//
// Values are little-endian. All-zero blocks are not stored.
const (
	// FirstAlias is the lowest alias. Item numbers in interaction records are always below it.
	FirstAlias = 1 << 31

	AliasBlockItems = 256
	AliasBlockBytes = AliasBlockItems * numberBytes
)

// AliasCountKey returns the key for a collection's alias count.
func AliasCountKey(c CollectionID) []byte {
	return appendPrefix(nil, tableAlias, c)
}

// AliasKey returns the key that maps alias to an item id.
func AliasKey(c CollectionID, alias uint32) []byte {
	return binary.BigEndian.AppendUint32(AliasCountKey(c), alias)
}

// AliasBlockKey returns the key of an alias block. It cannot collide with an AliasKey, because block is below
// FirstAlias.
func AliasBlockKey(c CollectionID, block uint32) []byte { return AliasKey(c, block) }

// AliasPlace returns the block and byte offset at which alias's item number is stored.
func AliasPlace(alias uint32) (block uint32, offset int) {
	return (alias - FirstAlias) / AliasBlockItems, int(alias%AliasBlockItems) * numberBytes
}
