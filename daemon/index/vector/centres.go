package vector

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
)

// Centres holds the centroids of an inverted file (IVF) index, which partition a collection's codes into one
// list each. A code's list depends only on the code and the centroids, and is the same on every machine.
// Centres must not be modified once in use.
//
// Similar centroids are grouped, so that a code is compared with only some of them.
type Centres struct {
	// Probes is the number of lists that a search must probe to find nearly all of the ten nearest
	// neighbours. It is 0 if an exhaustive scan should be used instead.
	Probes int
	// Codes and Fit describe the collection at training time: its approximate number of codes, and their
	// FitOf.
	Codes uint32
	Fit   int32

	dimension int
	tried     int    // number of groups searched when assigning a code
	ends      []int  // exclusive end of each group's range of lists; ascending
	groups    []byte // each group's mean, as a code
	codes     []byte // one per centroid
}

// The little-endian encoding of Centres. The version also covers the behaviour of Assigner and Nearest.
//
//	| 1 u8 | dimension u16 | probes u16 | codes u32 | fit i32 | tried u16 | groups u16 | end u16 … | group's code … | code … |
const (
	centresVersion = 1
	centresHeader  = 1 + 2 + 2 + 4 + 4 + 2 + 2
)

// Append appends the encoding of c to b.
func (c *Centres) Append(b []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint16(le.AppendUint16(append(b, centresVersion), uint16(c.dimension)), uint16(c.Probes))
	b = le.AppendUint32(le.AppendUint32(b, c.Codes), uint32(c.Fit))
	b = le.AppendUint16(le.AppendUint16(b, uint16(c.tried)), uint16(len(c.ends)))
	for _, end := range c.ends {
		b = le.AppendUint16(b, uint16(end))
	}
	return append(append(b, c.groups...), c.codes...)
}

// DecodeCentres decodes and validates the output of Append. The result aliases b.
func DecodeCentres(b []byte) (*Centres, error) {
	if len(b) < centresHeader || b[0] != centresVersion {
		return nil, fmt.Errorf("centres of %d bytes, or of another version than %d", len(b), centresVersion)
	}
	le := binary.LittleEndian
	c := &Centres{
		dimension: int(le.Uint16(b[1:])), Probes: int(le.Uint16(b[3:])), Codes: le.Uint32(b[5:]), Fit: int32(le.Uint32(b[9:])),
		tried: int(le.Uint16(b[13:])),
	}
	groups, rest := int(le.Uint16(b[15:])), b[centresHeader:]
	if c.dimension == 0 || c.tried == 0 || c.tried > groups || len(rest) < 2*groups {
		return nil, fmt.Errorf("centres of dimension %d in %d groups, of which %d are tried, with %d bytes", c.dimension, groups, c.tried, len(b))
	}
	lists := 0
	for ; len(c.ends) < groups; rest = rest[2:] {
		end := int(le.Uint16(rest))
		if end <= lists {
			return nil, errors.New("centres with an empty group")
		}
		lists, c.ends = end, append(c.ends, end)
	}
	size := CodeBytes(c.dimension)
	if len(rest) != (groups+lists)*size || c.Probes > lists {
		return nil, fmt.Errorf("%d centres in %d groups, with %d probes and %d bytes of codes", lists, groups, c.Probes, len(rest))
	}
	c.groups, c.codes = rest[:groups*size], rest[groups*size:]
	return c, nil
}

// Dimension returns the vector dimension.
func (c *Centres) Dimension() int { return c.dimension }

// Lists returns the number of lists, from 1 to 65,535.
func (c *Centres) Lists() int { return c.ends[len(c.ends)-1] }

// Nearest returns the n lists whose centroids are closest to q, nearest first. n must be between 1 and
// c.Lists().
func (c *Centres) Nearest(q *Query, n int) []uint32 {
	best, size := NewBest(n), q.codeBytes()
	var buffer [BlockItems]int64
	for first := 0; first < c.Lists(); first += len(buffer) {
		estimates := buffer[:min(len(buffer), c.Lists()-first)]
		q.Estimates(estimates, c.codes[first*size:])
		for i, estimate := range estimates {
			if x := (Estimated{estimate, uint32(first + i)}); best.Wants(x) {
				best.Add(x)
			}
		}
	}
	lists := make([]uint32, n)
	for i, x := range best.Sorted() {
		lists[i] = x.Number
	}
	return lists
}

// Assigner assigns codes to lists. It is not safe for concurrent use.
type Assigner struct {
	c             *Centres
	q             *Query
	groups, lists []int64 // scratch for estimates
	tried         []int   // scratch for the nearest groups
}

// NewAssigner returns an Assigner for c.
func (c *Centres) NewAssigner() *Assigner {
	return &Assigner{c: c, q: codeQuery(c.dimension), groups: make([]int64, len(c.ends))}
}

// List assigns code to the list with the nearest centroid, searching only the nearest groups.
func (a *Assigner) List(code []byte) int {
	list, _ := a.nearest(code)
	return list
}

func (a *Assigner) nearest(code []byte) (list int, estimate int64) {
	c, size := a.c, a.q.codeBytes()
	a.q.setCode(code)
	a.q.Estimates(a.groups, c.groups)
	estimate = math.MinInt64
	a.tried = firstHighest(a.tried, a.groups, c.tried)
	for _, group := range a.tried {
		first := 0
		if group > 0 {
			first = c.ends[group-1]
		}
		n := c.ends[group] - first
		a.lists = slices.Grow(a.lists[:0], n)[:n]
		a.q.Estimates(a.lists, c.codes[first*size:])
		if i := highest(a.lists); a.lists[i] > estimate {
			list, estimate = first+i, a.lists[i]
		}
	}
	return list, estimate
}

// firstHighest returns the indexes of the n highest estimates, highest first, with ties in index order. It
// reuses positions for the result. n must be at least 1, and should be small because this is an insertion
// sort.
func firstHighest(positions []int, estimates []int64, n int) []int {
	positions = positions[:0]
	for i, estimate := range estimates {
		if len(positions) < n {
			positions = append(positions, i)
		} else if estimate <= estimates[positions[n-1]] {
			continue
		}

		at := len(positions) - 1
		for ; at > 0 && estimates[positions[at-1]] < estimate; at-- {
			positions[at] = positions[at-1]
		}
		positions[at] = i
	}
	return positions
}

// highest returns the index of the highest estimate, preferring the first on a tie.
func highest(estimates []int64) (at int) {
	most := estimates[0]
	for i, estimate := range estimates {
		if estimate > most {
			at, most = i, estimate
		}
	}
	return at
}
