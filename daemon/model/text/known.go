package text

import (
	"cmp"
	"encoding/binary"
	"math/bits"
)

// Bounds on the number of sets of a known: 1 KB to 2 MB. Both are powers of two.
const minKnownSets, maxKnownSets = 1 << 4, 1 << 15

// short is a text of up to 15 bytes, followed by zeros and its length. Nearly all words are that short.
type short [16]byte

// set changes the zero short to text. false: the text is too long.
func (s *short) set(text string) bool {
	s[len(s)-1] = byte(copy(s[:len(s)-1], text))
	return len(text) < len(s)
}

func (s *short) bytes() []byte { return s[:s[len(s)-1]] }

// known is a cache of the terms of words, because a stemmer needs a hundred times as long as a lookup. The cache is two-way set-associative:
// a lookup reads one line of the processor's cache, and the garbage collector reads nothing. The zero known is empty.
type known struct {
	sets     []knownSet
	added    int // since sets was made
	mostSets int // a power of two; 0: maxKnownSets
}

// knownSet has two words. The first one was used last.
type knownSet [2]struct{ word, term short }

func (k *known) setOf(word *short) *knownSet {
	high, low := bits.Mul64(binary.LittleEndian.Uint64(word[:])^0x9e3779b97f4a7c15, binary.LittleEndian.Uint64(word[8:])^0xbf58476d1ce4e5b9)
	return &k.sets[(high^low)&uint64(len(k.sets)-1)]
}

// get returns the term of a word that is not empty. The term is valid until the next call of get or add.
func (k *known) get(word string) (term []byte, ok bool) {
	var w short
	if !w.set(word) || len(k.sets) == 0 {
		return nil, false
	}
	set := k.setOf(&w)
	if set[1].word == w {
		set[0], set[1] = set[1], set[0]
	}
	return set[0].term.bytes(), set[0].word == w
}

// add adds a word that get has not found, if it is short. The cache grows with its use, because most Analyzers see only one query.
func (k *known) add(word, term string) {
	var w, t short
	if !w.set(word) || !t.set(term) {
		return
	}
	most := cmp.Or(k.mostSets, maxKnownSets)
	if k.added++; k.added > len(k.sets) && len(k.sets) < most {
		k.sets = make([]knownSet, min(max(8*len(k.sets), minKnownSets), most))
		k.added = 0
	}
	set := k.setOf(&w)
	set[1] = set[0]
	set[0].word, set[0].term = w, t
}
