package table

import (
	"bytes"
	"hash/maphash"
)

// Spellings is a set of strings that a collection stores, and that a Reader might otherwise decode, such as 12901.0.
// Keeping them as written lets a collection's own export be imported without changing it. The zero value is empty.
type Spellings struct {
	seed   maphash.Seed
	hashes map[uint64]struct{}
}

// Add records that the named attribute has the value text.
func (s *Spellings) Add(name, text string) {
	if !mayBeDecoded([]byte(text)) {
		return
	}

	if s.hashes == nil {
		s.seed, s.hashes = maphash.MakeSeed(), map[uint64]struct{}{}
	}
	s.hashes[s.hash(name, text)] = struct{}{}
}

func (s *Spellings) has(name string, text []byte) bool {
	if s.hashes == nil || !mayBeDecoded(text) {
		return false
	}

	_, isStored := s.hashes[s.hash(name, string(text))]
	return isStored
}

func (s *Spellings) hash(name, text string) uint64 {
	return maphash.Comparable(s.seed, [2]string{name, text})
}

// mayBeDecoded reports whether Reader.textOf could change text.
func mayBeDecoded(text []byte) bool {
	return bytes.HasSuffix(bytes.TrimSpace(text), []byte(".0")) || bytes.Contains(text, []byte(`\n`))
}

// KeepSpellings makes text columns keep the cells that are in stored as written. Call it before the first Next.
func (r *Reader) KeepSpellings(stored Spellings) { r.stored = stored }
