package column

import (
	"encoding/binary"
	"math/bits"
)

// A signature is a Bloom filter of all paths at which an item has values, as in the signature files of text retrieval. A reader of a
// path without a column loads only the items whose signatures may have it. That is one in 1,400 of those that do not.
//
// The signature of an item is written again whenever its values change at a path that readers derive from the item, which includes those
// whose cell is a reference. It begins with the item's version at that moment, which tells caches when their values are outdated.
//
//	| version u64 | bits |
const (
	versionBytes = 8

	signatureBitsPerPath = 16
	signatureProbes      = 7
)

// A part is the items of one word of Bits. Readers derive values part by part, which bounds their memory whatever the items contain, and
// a write outdates only one part.
const (
	PartItems  = 64
	BlockParts = BlockItems / PartItems
)

// Signatures returns the column that has the signatures of one part of each block, from 0 to BlockParts-1. Its values are no JSON.
func Signatures(part uint32) ID { return ID{14: byte(part), 15: 6} }

func (id ID) hasSignatures() bool { return id == Signatures(uint32(id[14])) }

// Stamp returns a number that is the same for two blocks of the Signatures of a part only if none of some items has changed between them
// at a path that readers derive. items is their word of Bits. They must have such a path in both blocks, so that their versions only grow.
func Stamp(signatures *Block, part uint32, items uint64) (stamp uint64) {
	for ; items != 0; items &= items - 1 {
		offset := part*PartItems + uint32(bits.TrailingZeros64(items))
		for _, code := range signatures.Codes(offset) { // A reference of release 0.4.0 has no signature until it changes.
			if signature := signatures.Value(code); len(signature) >= versionBytes {
				stamp += binary.LittleEndian.Uint64(signature)
			}
		}
	}
	return stamp
}

// appendSignature appends the signature of a version of an item, which has values at these nodes.
func appendSignature(b []byte, version uint64, p *paths, nodes []int32) []byte {
	const leastBytes = 8
	b = binary.LittleEndian.AppendUint64(b, version)
	start := len(b)
	b = append(b, make([]byte, max(leastBytes, len(nodes)*signatureBitsPerPath/8))...)

	signature := b[start:]
	for _, at := range nodes {
		hash := p.nodes[at].hash
		for range signatureProbes {
			var bit uint64
			bit, hash = nextProbe(hash, signature)
			signature[bit/8] |= 1 << (bit % 8)
		}
	}
	return b
}

// mayHave reports whether a signature may have the path with a hash.
func mayHave(signature []byte, hash uint64) bool {
	if len(signature) <= versionBytes {
		return false
	}
	signature = signature[versionBytes:]
	for range signatureProbes {
		var bit uint64
		bit, hash = nextProbe(hash, signature)
		if signature[bit/8]&(1<<(bit%8)) == 0 {
			return false
		}
	}
	return true
}

// nextProbe returns a bit of a signature, and the hash for the next probe. It maps the hash to the bits without a division, by Lemire's
// multiplication.
func nextProbe(hash uint64, signature []byte) (bit, next uint64) {
	next = hash*0x9e3779b97f4a7c15 + 1
	bit, _ = bits.Mul64(next, uint64(8*len(signature)))
	return bit, next
}
