package column

import (
	"encoding/binary"
	"slices"
)

// An item's layout is its cell in Layouts. Much like Dremel's repetition levels, it lets readers evaluate
// variants{size:L, stock>0} without reading the item. Its values are entries of three kinds:
//
//	objects  | key | count u8 |                 for a path with objects; the key refers to that path twice
//	pairs    | key | (object u8, value u8) … |  for a path with values below a path with several objects
//	partial  | 0 u8 |                           if entries are missing
//
//	key      | prefix of the path's ID, 8 | length of the objects' path u16 |
//
// A pair means that the object contains the value at that index in the item's cell, so the cell is rewritten
// if the order of its values changes. Most items share their entries with others, and need about one byte per
// entry.
const (
	layoutKeyBytes = 8 + 2

	// maxObjects limits both the number of objects at a path and the number of distinct values in a pairs
	// entry. Counts and indexes are stored in a single byte.
	maxObjects = 255
	// maxLayoutEntries and maxLayoutBytes limit the entries for arrays. maxLoneObjects limits the entries for
	// single objects, since a map may contain thousands. If a limit is exceeded, all entries of that kind are
	// dropped, so that the layout does not depend on the order in which paths were visited.
	maxLayoutEntries = 128
	maxLayoutBytes   = 8 << 10
	maxLoneObjects   = 32
)

var partialEntry = []byte{0}

// layout builds item layouts. The zero value is ready to use.
type layout struct {
	cell      [][]byte
	described []int32 // the nodes that have pairs, ascending
	partial   bool

	// Scratch.
	text     []byte
	above    []int32 // each node's nearest ancestor with several objects, or 0
	distinct valueSet
}

// of returns the layout of the given version of the item in p, which is empty if it has no nested objects.
// The result is valid until the next call.
func (l *layout) of(p *paths, version int) [][]byte {
	l.cell, l.described, l.text = l.cell[:0], l.described[:0], l.text[:0]
	l.partial = false
	if len(p.objects) == 1 {
		return nil
	}

	// A dotted key such as "a.b" puts a value under path a but outside any object there, which pairs cannot
	// express.
	if p.dotted[version] {
		l.partial = slices.ContainsFunc(p.nodes, func(n node) bool { return n.object[version] != 0 })
	} else {
		l.describeArrays(p, version)
		l.describeLoneObjects(p, version)
	}
	if l.partial {
		l.cell = append(l.cell, partialEntry)
	}
	return l.cell
}

// objectsAt returns the number of objects that node at has in the given version.
func (p *paths) objectsAt(at int32, version int) int32 {
	return p.objects[p.nodes[at].object[version]].index + 1
}

func (l *layout) describeArrays(p *paths, version int) {
	l.above = append(l.above[:0], 0)
	for at := int32(1); at < int32(len(p.nodes)); at++ {
		parent := p.nodes[at].parent
		if p.objectsAt(parent, version) > 1 {
			l.above = append(l.above, parent)
		} else {
			l.above = append(l.above, l.above[parent])
		}

		if p.objectsAt(at, version) > 1 {
			l.addObjects(p, at, version)
		}
		for group := l.above[at]; group != 0 && p.has(at, version) && l.fits(); group = l.above[group] {
			if !l.addPairs(p, at, group, version) {
				l.partial = true
				break // The enclosing arrays would need just as many pairs.
			}
		}

		if !l.fits() {
			l.cell, l.described = l.cell[:0], l.described[:0]
			l.partial = true
			return
		}
	}
	l.described = slices.Compact(l.described)
}

func (l *layout) describeLoneObjects(p *paths, version int) {
	before := len(l.cell)
	for at := range int32(len(p.nodes)) {
		if p.objectsAt(at, version) != 1 {
			continue
		}
		l.addObjects(p, at, version)
		if len(l.cell)-before > maxLoneObjects {
			l.cell = l.cell[:before]
			l.partial = true
			return
		}
	}
}

func (l *layout) fits() bool { return len(l.cell) <= maxLayoutEntries && len(l.text) <= maxLayoutBytes }

func (l *layout) addObjects(p *paths, at int32, version int) {
	objects := p.objectsAt(at, version)
	if objects > maxObjects || p.nodes[at].length > maxPathBytes {
		l.partial = true
		return
	}

	start := len(l.text)
	l.text = appendLayoutKey(l.text, p.column(at), int(p.nodes[at].length))
	l.text = append(l.text, byte(objects))
	l.cell = append(l.cell, l.text[start:])
}

// addPairs adds the entry that maps the values of node at to the objects of its ancestor group. It returns
// false if there are too many values or objects, or the path is too long.
func (l *layout) addPairs(p *paths, at, group int32, version int) bool {
	if p.objectsAt(group, version) > maxObjects || p.nodes[at].length > maxPathBytes {
		return false
	}
	start := len(l.text)
	l.text = appendLayoutKey(l.text, p.column(at), int(p.nodes[group].length))

	// The leaf and object lists both run backwards through the item. cellMaker uses the same order, so these
	// indexes match the cell's.
	l.distinct.reset()
	object := &p.objects[p.nodes[group].object[version]]
	for i, pairs := p.nodes[at].newest[version], 0; i != 0; i, pairs = p.leaves[i].earlier, pairs+1 {
		for i < object.first {
			object = &p.objects[object.earlier]
		}
		index, _ := l.distinct.add(p.leaves[i].raw)
		if index >= maxObjects || pairs >= 4*maxObjects {
			l.text = l.text[:start]
			return false
		}
		l.text = append(l.text, byte(object.index), byte(index))
	}

	l.cell = append(l.cell, l.text[start:])
	l.described = append(l.described, at)
	return true
}

func appendLayoutKey(b []byte, column ID, objectsLength int) []byte {
	return binary.LittleEndian.AppendUint16(append(b, column[:8]...), uint16(objectsLength))
}
