package text

import (
	"encoding/binary"
	"math"
	"slices"
)

// Decoded holds postings as two parallel slices. The zero Decoded is empty.
type Decoded struct {
	Numbers []uint32
	Weights []Weight
	// Unordered is set if Numbers is not strictly ascending, which can happen when a head is appended.
	Unordered bool
}

// Reset empties d but keeps its buffers.
func (d *Decoded) Reset() { *d = Decoded{Numbers: d.Numbers[:0], Weights: d.Weights[:0]} }

// Add appends a posting.
func (d *Decoded) Add(number uint32, w Weight) {
	if n := len(d.Numbers); n > 0 && number <= d.Numbers[n-1] {
		d.Unordered = true
	}
	d.Numbers = append(d.Numbers, number)
	d.Weights = append(d.Weights, w)
}

// Append decodes the postings in b and appends them. For long lists it is several times faster than
// DecodePostings. It returns ErrPostings if b is malformed.
func (d *Decoded) Append(b []byte) error {
	const leastBytes = 2 // per posting
	d.Numbers = slices.Grow(d.Numbers, len(b)/leastBytes)
	d.Weights = slices.Grow(d.Weights, len(b)/leastBytes)

	for at, last := 0, uint32(0); at < len(b); {
		number, weightAt := next(b, at, last)
		if weightAt >= len(b) || number == 0 {
			return ErrPostings
		}
		d.Add(number, Weight(b[weightAt]))

		read, reached := d.appendShortSteps(b[weightAt+1:], number)
		if reached > math.MaxUint32 {
			return ErrPostings
		}
		at, last = weightAt+1+read, uint32(reached)
	}
	return nil
}

// appendShortSteps decodes postings from b, following item last, as long as their deltas take one or two
// bytes. It returns the bytes read and the last item number, which may overflow if b is malformed. REQUIRES:
// both slices have enough capacity.
func (d *Decoded) appendShortSteps(b []byte, last uint32) (read int, reached uint64) {
	numbers := d.Numbers[len(d.Numbers):cap(d.Numbers)]
	weights := d.Weights[len(d.Weights):cap(d.Weights)]
	room := min(len(numbers), len(weights))

	// One- and two-byte deltas are mixed unpredictably, so decode both without branching on the length.
	n, reached := 0, uint64(last)
	for ; n < room && read+4 <= len(b); n++ {
		x := binary.LittleEndian.Uint32(b[read : read+4])
		long := x >> 7 & 1
		step := x&0x7f | x>>1&0x3f80&-long
		if step == 0 || x&0x8080 == 0x8080 {
			break
		}
		reached += uint64(step)
		numbers[n] = uint32(reached)
		weights[n] = Weight(x >> 8 >> (8 * long))
		read += 2 + int(long)
	}

	d.Numbers = d.Numbers[:len(d.Numbers)+n]
	d.Weights = d.Weights[:len(d.Weights)+n]
	return read, reached
}

// Sort orders the postings by number, if they are Unordered.
func (d *Decoded) Sort() {
	if !d.Unordered {
		return
	}

	keys := make([]uint64, len(d.Numbers))
	for i, number := range d.Numbers {
		keys[i] = uint64(number)<<8 | uint64(d.Weights[i])
	}
	slices.Sort(keys)
	for i, key := range keys {
		d.Numbers[i] = uint32(key >> 8)
		d.Weights[i] = Weight(key)
	}
	d.Unordered = false
}
