package selection

import "slices"

// Shown holds short hashes of the ids on earlier pages. The next page consists of the best remaining items,
// however the ranking has changed in between. The zero Shown is empty.
//
// A hash collision wrongly omits an item. That happens in one in 8,600 lists that are read to their
// thousandth item.
type Shown struct {
	Seed   uint64   `json:"Seed"`   // differs between lists, so that no two ids collide in all of them
	Hashes []uint32 `json:"Hashes"` // ascending
}

// hash is part of the format of cursors: FNV-1a, with the high bits of a final multiplication.
func (s Shown) hash(id string) uint32 {
	const prime, odd = 0x100000001b3, 0x9e3779b97f4a7c15
	h := s.Seed ^ 0xcbf29ce484222325
	for i := range len(id) {
		h = (h ^ uint64(id[i])) * prime
	}
	return uint32((h ^ h>>32) * odd >> 32)
}

// Len returns the number of items.
func (s Shown) Len() int { return len(s.Hashes) }

// Has reports whether an item was shown.
func (s Shown) Has(id string) bool {
	if len(s.Hashes) == 0 {
		return false
	}
	_, found := slices.BinarySearch(s.Hashes, s.hash(id))
	return found
}

// Union returns the items of both s and other, which must have the same seed.
func (s Shown) Union(other Shown) Shown {
	hashes := slices.Concat(s.Hashes, other.Hashes)
	slices.Sort(hashes)
	return Shown{s.Seed, slices.Compact(hashes)}
}

// With returns a copy of s with ids added.
func (s Shown) With(ids []string) Shown {
	hashes := append(make([]uint32, 0, len(s.Hashes)+len(ids)), s.Hashes...)
	for _, id := range ids {
		hashes = append(hashes, s.hash(id))
	}
	slices.Sort(hashes)
	return Shown{s.Seed, hashes}
}
