package wal

import "encoding/binary"

// markEvery is the number of positions between seek points in positions.marks.
const markEvery = 64

// positions is a delta-encoded index of the entries in a segment. A log that is retained for a change feed
// can hold tens of millions of small entries, so each is packed into two uvarints: the gap after the previous
// entry, and its length.
type positions struct {
	packed []byte
	marks  []cursor
	count  uint64
	end    uint32 // offset after the last entry
}

// cursor is the decoder state just before a position.
type cursor struct {
	at  uint32 // offset in positions.packed
	end uint32 // offset after the previous entry
}

func (ps *positions) add(p position) {
	if ps.count%markEvery == 0 {
		ps.marks = append(ps.marks, cursor{at: uint32(len(ps.packed)), end: ps.end})
	}
	ps.packed = binary.AppendUvarint(ps.packed, uint64(p.off-ps.end))
	ps.packed = binary.AppendUvarint(ps.packed, uint64(p.len))
	ps.end = p.off + p.len
	ps.count++
}

// seek returns the cursor before position n. REQUIRES: n < ps.count.
func (ps *positions) seek(n uint64) cursor {
	c := ps.marks[n/markEvery]
	for range n % markEvery {
		ps.next(&c)
	}
	return c
}

// next returns the position at c, and advances c.
func (ps *positions) next(c *cursor) position {
	b := ps.packed[c.at:]
	gap, gapBytes := binary.Uvarint(b)
	length, lengthBytes := binary.Uvarint(b[gapBytes:])
	p := position{off: c.end + uint32(gap), len: uint32(length)}
	c.at += uint32(gapBytes + lengthBytes)
	c.end = p.off + p.len
	return p
}

// read returns n positions, starting at c.
func (ps *positions) read(c cursor, n uint64) []position {
	all := make([]position, n)
	for i := range all {
		all[i] = ps.next(&c)
	}
	return all
}

// truncate keeps at most the first n positions.
func (ps *positions) truncate(n uint64) {
	if n >= ps.count {
		return
	}
	c := ps.seek(n)
	marks := (n + markEvery - 1) / markEvery
	*ps = positions{packed: ps.packed[:c.at], marks: ps.marks[:marks], count: n, end: c.end}
}
