package column

import "math/bits"

// A signature is a Bloom filter of all paths at which an item has values, as in the signature files of text retrieval. A reader of a
// path without a column loads only the items whose signatures may have it. That is one in 1,400 of those that do not.
//
// The signature of an item is written again whenever its values change at a path that readers derive from the item, which includes those
// whose cell is a reference. So the signatures of a part also tell caches when what they have derived from its items is outdated.
const (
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

// appendSignature appends the signature of the paths at these nodes.
func appendSignature(b []byte, p *paths, nodes []int32) []byte {
	const leastBytes = 8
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
	if len(signature) == 0 {
		return false
	}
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
