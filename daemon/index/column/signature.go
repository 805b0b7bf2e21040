package column

import (
	"encoding/binary"
	"math/bits"
)

// A signature is a Bloom filter of all the paths at which an item has values, as in text retrieval signature
// files. To read a path without a column, a reader loads only the items whose signatures match. The false
// positive rate is one in 1,400.
//
// A signature is rewritten whenever the item changes at a path that readers derive from the item, including
// paths whose cell is a reference. It starts with the item's version at that time, which caches use for
// invalidation.
//
//	| version u64 | bits |
const (
	versionBytes = 8

	signatureBitsPerPath = 16
	signatureProbes      = 7
)

// A part is the group of items in one word of Bits. Readers derive values one part at a time, which bounds
// their memory use, and a write invalidates only one part.
const (
	PartItems  = 64
	BlockParts = BlockItems / PartItems
)

// Signatures returns the column of signatures for the given part of each block, from 0 to BlockParts-1. Its
// values are not JSON.
func Signatures(part uint32) ID { return ID{14: byte(part), 15: 6} }

func (id ID) hasSignatures() bool { return id == Signatures(uint32(id[14])) }

// Stamp returns a version stamp for some items in a part, which changes whenever one of them changes at a
// path that readers derive. items is the part's word of Bits. Two stamps are comparable only if the items
// have such a path in both Signatures blocks, so that their versions only grow.
func Stamp(signatures *Block, part uint32, items uint64) (stamp uint64) {
	for ; items != 0; items &= items - 1 {
		offset := part*PartItems + uint32(bits.TrailingZeros64(items))
		for _, code := range signatures.Codes(offset) { // A reference written by release 0.4.0 has no signature until it changes.
			if signature := signatures.Value(code); len(signature) >= versionBytes {
				stamp += binary.LittleEndian.Uint64(signature)
			}
		}
	}
	return stamp
}

// appendSignature appends an item's signature to b. nodes lists the paths at which the item has values.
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

// mayHave reports whether signature may contain the path with the given hash.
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

// nextProbe returns the next bit position to probe in signature, and the hash for the following probe. It
// uses Lemire's range reduction to avoid a division.
func nextProbe(hash uint64, signature []byte) (bit, next uint64) {
	next = hash*0x9e3779b97f4a7c15 + 1
	bit, _ = bits.Mul64(next, uint64(8*len(signature)))
	return bit, next
}
