package column

import (
	"bytes"
	"math/bits"
	"math/rand/v2"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// A paths trie holds an item's old and new versions side by side.
const (
	former = iota
	present
	versions
)

// paths indexes an item's scalars by path, as filter.Values finds them.
//
// It is a trie of dot-separated path segments, so it is built in time proportional to the item's size. The
// full paths can be far larger, since thousands of them may share one long key. The zero value is ready to
// use.
type paths struct {
	nodes  []node // parents precede their children; index 0 is the root
	leaves []leaf // index 0 is unused

	objects []object       // index 0 is unused
	dotted  [versions]bool // whether any key contains a dot

	// table is a hash table of node indexes with linear probing. It is at most half full.
	table []int32

	known *[knownColumns]knownColumn // allocated on first use

	// Scratch.
	path  []byte
	order []int32
}

// node represents one path in the trie.
type node struct {
	segment []byte // the part after the last dot
	hash    uint64 // see extendHash
	parent  int32
	length  int32 // length of the full path

	newest   [versions]int32 // its last leaf in each version, or 0
	object   [versions]int32 // its last object in each version, or 0
	children int32
	crowded  bool // see inOrderOfAdmission
}

// leaf is a scalar in canonical JSON. It aliases the attributes.
type leaf struct {
	raw     []byte
	earlier int32 // previous leaf with the same path and version, or 0
}

// object represents a nested JSON object. Its scalars are leaves[first:end].
type object struct {
	first, end int32
	earlier    int32 // previous object with the same path and version, or 0
	index      int32 // 0-based position among those objects
}

// extendHash computes a path's hash from its parent's, which is 0 for the root. Stored signatures depend on
// it.
func extendHash(parent uint64, segment []byte) uint64 {
	return bits.RotateLeft64(parent, 29)*0x9e3779b97f4a7c15 + xxhash.Sum64(segment)
}

// slotFactor is the multiplier for multiply-shift hashing. It is random so that clients cannot choose keys
// that cluster in the table.
var slotFactor = rand.Uint64() | 1

// split rebuilds p from an item's old and new attributes, which must be canonical JSON. Either may be nil.
func (p *paths) split(formerAttrs, presentAttrs []byte) {
	const leastSlots = 64

	// Consecutive items tend to have the same shape, so size the table for the previous one.
	p.resizeTable(max(leastSlots, 2<<bits.Len(uint(len(p.nodes)))))
	p.nodes = append(p.nodes[:0], node{length: -1})
	p.leaves = append(p.leaves[:0], leaf{})
	p.objects = append(p.objects[:0], object{index: -1})
	p.dotted = [versions]bool{}

	p.value(formerAttrs, 0, former)
	p.value(presentAttrs, 0, present)
}

// release drops p's references to the attributes so that they can be garbage collected.
func (p *paths) release() {
	clear(p.nodes)
	clear(p.leaves)
}

// value parses the JSON value at the start of text and adds its scalars under node at. It returns the
// remaining text, or nothing if the value is malformed. It makes a single pass, whereas entity.Members would
// rescan the bytes at each nesting level.
func (p *paths) value(text []byte, at int32, version int) (rest []byte) {
	if len(text) == 0 {
		return nil
	}
	switch text[0] {
	case '{':
		first := int32(len(p.leaves))
		rest = p.object(text, at, version)
		if at != 0 {
			last := &p.nodes[at].object[version]
			p.objects = append(p.objects, object{first, int32(len(p.leaves)), *last, p.objects[*last].index + 1})
			*last = int32(len(p.objects) - 1)
		}
		return rest
	case '[':
		return p.array(text, at, version)
	}

	end := scalarEnd(text)
	if end == 0 {
		return nil
	}
	if text[0] != 'n' && at != 0 {
		newest := &p.nodes[at].newest[version]
		p.leaves = append(p.leaves, leaf{raw: text[:end:end], earlier: *newest})
		*newest = int32(len(p.leaves) - 1)
	}
	return text[end:]
}

func (p *paths) array(text []byte, at int32, version int) (rest []byte) {
	for len(text) > 1 && text[0] != ']' {
		if text[1] == ']' {
			return text[2:]
		}
		text = p.value(text[1:], at, version)
	}
	return text[min(len(text), 1):]
}

func (p *paths) object(text []byte, at int32, version int) (rest []byte) {
	firstLeaf := int32(len(p.leaves))
	for len(text) > 1 && text[0] != '}' {
		if text[1] == '}' {
			return text[2:]
		}
		end := 1 + scalarEnd(text[1:])
		if end < len(`{""`) || end == len(text) {
			return nil
		}
		member := p.descend(at, text[2:end-1])
		p.dotted[version] = p.dotted[version] || p.nodes[member].parent != at

		// A dotted key shadows values that reach the same path through this object's other members. Their
		// keys are prefixes of this one, so they sort first in canonical JSON and have already been added.
		for newest := &p.nodes[member].newest[version]; *newest >= firstLeaf; {
			*newest = p.leaves[*newest].earlier
		}
		text = p.value(text[end+1:], member, version)
	}
	return text[min(len(text), 1):]
}

// scalarEnd returns the length of the string, number or literal at the start of the non-empty text, or 0 if
// there is none.
func scalarEnd(text []byte) int {
	if text[0] != '"' {
		end := 0
		for end < len(text) && text[end] != ',' && text[end] != '}' && text[end] != ']' {
			end++
		}
		return end
	}

	for end := 1; ; {
		quote := bytes.IndexByte(text[end:], '"')
		if quote < 0 {
			return 0
		}
		end += quote + 1

		backslashes := 0
		for text[end-2-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return end
		}
	}
}

// descend returns the node for key, which may contain dots, under node at.
func (p *paths) descend(at int32, key []byte) int32 {
	for {
		dot := bytes.IndexByte(key, '.')
		if dot < 0 {
			return p.child(at, key)
		}
		at = p.child(at, key[:dot])
		key = key[dot+1:]
	}
}

// child returns parent's child for segment, creating it if necessary.
func (p *paths) child(parent int32, segment []byte) int32 {
	hash := extendHash(p.nodes[parent].hash, segment)
	slot := p.find(hash, parent, segment)
	if *slot != 0 {
		return *slot
	}

	added := int32(len(p.nodes))
	*slot = added
	p.nodes[parent].children++
	p.nodes = append(p.nodes, node{segment: segment, hash: hash, parent: parent, length: p.nodes[parent].length + 1 + int32(len(segment))})

	if 2*len(p.nodes) > len(p.table) {
		p.resizeTable(4 * len(p.table))
		for i, n := range p.nodes[1:] {
			*p.find(n.hash, n.parent, n.segment) = int32(i + 1)
		}
	}
	return added
}

// find returns the table slot that holds the given node, or the empty slot where it would be inserted.
func (p *paths) find(hash uint64, parent int32, segment []byte) *int32 {
	for at := hash * slotFactor >> 32; ; at++ {
		slot := &p.table[at&uint64(len(p.table)-1)]
		if *slot == 0 {
			return slot
		}
		if n := &p.nodes[*slot]; n.hash == hash && n.parent == parent && bytes.Equal(n.segment, segment) {
			return slot
		}
	}
}

// resizeTable clears the table and resizes it to size, which must be a power of two.
func (p *paths) resizeTable(size int) {
	p.table = slices.Grow(p.table[:0], size)[:size]
	clear(p.table)
}

// has reports whether node at has any values in the given version.
func (p *paths) has(at int32, version int) bool { return p.nodes[at].newest[version] != 0 }

// differs reports whether node at has different sets of scalars in the two versions. It uses set as scratch
// space.
func (p *paths) differs(at int32, set *valueSet) bool {
	newest := p.nodes[at].newest
	if newest[former] == 0 || newest[present] == 0 {
		return newest[former] != newest[present]
	}

	was, is := p.skipCommon(at)
	if was == 0 && is == 0 {
		return false
	}
	if p.leaves[newest[former]].earlier == 0 && p.leaves[newest[present]].earlier == 0 {
		return true
	}

	// The lists differ, but perhaps only in order or in duplicates.
	return !p.includes(newest[former], is, set) || !p.includes(newest[present], was, set)
}

// hasSameSequence reports whether the two versions have the same scalars at a node, in the same order.
func (p *paths) hasSameSequence(at int32) bool {
	was, is := p.skipCommon(at)
	return was == 0 && is == 0
}

// skipCommon skips the common suffix of a node's old and new leaf lists, and returns the last remaining leaf
// of each, or 0.
func (p *paths) skipCommon(at int32) (was, is int32) {
	was, is = p.nodes[at].newest[former], p.nodes[at].newest[present]
	for was != 0 && is != 0 && bytes.Equal(p.leaves[was].raw, p.leaves[is].raw) {
		was = p.leaves[was].earlier
		is = p.leaves[is].earlier
	}
	return was, is
}

// includes reports whether every scalar in the leaf list some also occurs in the list all. Each list is
// identified by its last leaf.
func (p *paths) includes(all, some int32, set *valueSet) bool {
	set.reset()
	for ; some != 0; some = p.leaves[some].earlier {
		// Fill the set lazily, since the lists are usually in the same order.
		for wanted := p.leaves[some].raw; !set.has(wanted); all = p.leaves[all].earlier {
			if all == 0 {
				return false
			}
			set.add(p.leaves[all].raw)
		}
	}
	return true
}

// knownColumn is an entry in a direct-mapped cache from paths to column IDs. Hashing a path costs as much as
// all the other work on its cell.
type knownColumn struct {
	length uint8
	path   [47]byte
	column ID
}

// knownColumns is the number of entries in the column ID cache.
const knownColumns = 2048

// column returns the column ID for node at, in time proportional to the length of its path.
func (p *paths) column(at int32) ID {
	path := p.pathOf(at)
	if p.known == nil {
		p.known = new([knownColumns]knownColumn)
	}
	known := &p.known[p.nodes[at].hash%knownColumns]
	if len(path) == 0 || len(path) > len(known.path) {
		return ofKey(path)
	}

	if !bytes.Equal(known.path[:known.length], path) {
		known.length = uint8(copy(known.path[:], path))
		known.column = ofKey(path)
	}
	return known.column
}

// pathOf returns the full path of node at as a filter.Key. The result is valid until the next call.
func (p *paths) pathOf(at int32) []byte {
	if n := &p.nodes[at]; n.parent == 0 {
		return n.segment
	}

	length := int(p.nodes[at].length)
	p.path = slices.Grow(p.path[:0], length)[:length]
	for ; at != 0; at = p.nodes[at].parent {
		n := &p.nodes[at]
		start := int(n.length) - len(n.segment)
		copy(p.path[start:], n.segment)
		if start > 0 {
			p.path[start-1] = '.'
		}
	}
	return p.path
}
