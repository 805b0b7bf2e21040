// Package vector finds the vectors that have the smallest angle to another one.
//
// A vector is a sequence of 32-bit floats in little-endian order, as clients send them. For a search each vector has a
// code, about a sixteenth of its size, from which the angle can be estimated quickly. The caller estimates all vectors,
// and compares the best candidates exactly, with Cosine.
//
// Every machine computes the same codes, estimates and cosines. Codes and estimates use integers, apart from the length
// of a vector. Where floats are used, each product of two 32-bit floats is exact in 64 bits, so a fused multiply-add
// gives the same sum, and the order of the sum is fixed.
//
// Among many vectors, only those in the lists of the nearest Centres are estimated.
//
// The package is pure. Callers: apply (codes), query (searches).
package vector

import (
	"encoding/binary"
	"math"
	"math/bits"
)

const (
	floatBytes = 4
	scaleBytes = 4
	scaleBits  = 8 // of the fraction of a scale

	// coarse is the dimension from which on a code has 1 bit per dimension instead of 2.
	coarse = 512
	// one is the length to which vectors are scaled before they are rotated, as integers.
	one = 1 << 20
)

// padded returns the length of a rotated vector: a power of two, for the Hadamard transform, and whole words.
func padded(dimension int) int { return max(64, 1<<bits.Len(uint(dimension-1))) }

// planes returns the bits per dimension of a code.
func planes(dimension int) int {
	if dimension >= coarse {
		return 1
	}
	return 2
}

// CodeBytes returns the size of the code of a vector.
func CodeBytes(dimension int) int { return planes(dimension)*padded(dimension)/8 + scaleBytes }

// Encode appends the code of v to b. A vector without a direction, because all of its numbers are 0, has none: then ok is
// false.
//
// A code has one bit plane after the other, and the scale. The levels of a number are -3, -1, 1 and 3, or -1 and 1. The
// scale is chosen so that the product of v with itself is exact (J. Gao and C. Long, RaBitQ, 2024).
//
//	| plane u64 … | … | scale u32 |     little-endian
func Encode(b, v []byte) (code []byte, ok bool) {
	r := rotated(v)
	if r == nil {
		return b, false
	}
	return appendCode(b, r, planes(len(v)/floatBytes)), true
}

// squareOf returns the square of the length of a rotated vector, which is at most about 2^41.
func squareOf(r []int32) (square uint64) {
	for _, x := range r {
		square += uint64(int64(x) * int64(x))
	}
	return square
}

// appendCode appends the code, with n planes, of a rotated vector.
func appendCode(b []byte, r []int32, n int) []byte {
	square := squareOf(r)
	deviation := int32(math.Sqrt(float64(square / uint64(len(r)))))
	start := len(b)
	b = append(b, make([]byte, n*len(r)/8)...)
	var product int64 // of v and its levels
	for i, x := range r {
		level := 0 // from 0 on
		switch {
		case n == 1 && x >= 0:
			level = 1
		case n == 1:
		case x >= deviation:
			level = 3
		case x >= 0:
			level = 2
		case x >= -deviation:
			level = 1
		}
		product += int64(x) * int64(2*level-(1<<n-1))
		for p := range n {
			b[start+(p*len(r)+i)/8] |= byte(level>>p&1) << (i % 8)
		}
	}
	return binary.LittleEndian.AppendUint32(b, uint32(square<<scaleBits/uint64(product)))
}

// rotated returns v as integers, rotated so that its length is spread evenly over all dimensions; nil: v has no direction.
// The rotation is two rounds of fixed signs and a Hadamard transform.
func rotated(v []byte) []int32 {
	length := math.Sqrt(Dot(v, v))
	if length == 0 {
		return nil
	}
	r := make([]int32, padded(len(v)/floatBytes))
	for i := range len(v) / floatBytes {
		r[i] = int32(float(v, i) / length * one)
	}
	root := int32(math.Sqrt(float64(len(r))))
	random := uint64(0)
	for range 2 {
		for i := range r {
			if i%64 == 0 {
				random = splitMix(random)
			}
			if random>>(i%64)&1 == 1 {
				r[i] = -r[i]
			}
		}
		for h := 1; h < len(r); h *= 2 {
			for i := 0; i < len(r); i += 2 * h {
				for j := i; j < i+h; j++ {
					r[j], r[j+h] = r[j]+r[j+h], r[j]-r[j+h]
				}
			}
		}
		for i := range r {
			r[i] /= root
		}
	}
	return r
}

// splitMix returns the number after x in a sequence of random numbers (S. Vigna, SplitMix64).
func splitMix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

func float(v []byte, i int) float64 {
	return float64(math.Float32frombits(binary.LittleEndian.Uint32(v[i*floatBytes:])))
}

// Dot returns the product of two vectors of the same dimension.
func Dot(a, b []byte) (sum float64) {
	for i := range len(a) / floatBytes {
		sum += float(a, i) * float(b, i)
	}
	return sum
}

// Cosine returns the cosine of the angle between two vectors of the same dimension; 0 if one has no direction.
func Cosine(a, b []byte) float64 {
	lengths := math.Sqrt(Dot(a, a)) * math.Sqrt(Dot(b, b))
	if lengths == 0 {
		return 0
	}
	return Dot(a, b) / lengths
}

// Mean returns a vector with the mean direction of vectors of the same dimension, which have one each.
func Mean(vectors [][]byte) []byte {
	if len(vectors) == 1 {
		return vectors[0]
	}
	var mean []byte
	for i := range len(vectors[0]) / floatBytes {
		sum := 0.0
		for _, v := range vectors {
			sum += float(v, i) / math.Sqrt(Dot(v, v))
		}
		mean = binary.LittleEndian.AppendUint32(mean, math.Float32bits(float32(sum)))
	}
	return mean
}

// queryPlanes is the number of bits per dimension of a query.
const queryPlanes = 4

// Query is a vector that is compared with codes.
type Query struct {
	planes []uint64 // one bit plane after the other
	words  int      // of a plane
	bits   int      // per dimension of a code
	offset int64    // what the levels of a code add to each product besides those of its set bits

	weights []byte // 2l-15, as an int8, for the level l of each dimension, in the order of weightAt; 0 fills the last chunk

	unit  float64 // the estimate for a cosine of 1
	noise float64 // the squared error of the levels, as a share of the squared length
}

// NewQuery returns a query for v; false if v has no direction.
func NewQuery(v []byte) (*Query, bool) {
	r := rotated(v)
	if r == nil {
		return nil, false
	}
	most := int64(1)
	for _, x := range r {
		most = max(most, int64(x), -int64(x))
	}
	levels := make([]int64, len(r))
	for i, x := range r {
		levels[i] = ((int64(x)+most)*(1<<queryPlanes-1) + most) / (2 * most)
	}
	q := newQuery(levels, planes(len(v)/floatBytes))
	square, step := float64(squareOf(r)), float64(most)/(1<<queryPlanes-1)
	q.unit, q.noise = square*(1<<scaleBits)/step, step*step*float64(len(r))/(3*square)
	return q, true
}

// newQuery returns the query with these levels, from 0 to 15, for codes with that many planes.
func newQuery(levels []int64, codePlanes int) *Query {
	q := &Query{words: len(levels) / 64, bits: codePlanes, weights: make([]byte, max(len(levels), chunkDimensions))}
	q.planes = make([]uint64, queryPlanes*q.words)
	for i, level := range levels {
		q.weights[weightAt(i)] = byte(2*level - (1<<queryPlanes - 1))
		q.offset += 2*level - (1<<queryPlanes - 1)
		for p := range queryPlanes {
			q.planes[p*q.words+i/64] |= uint64(level>>p&1) << (i % 64)
		}
	}
	q.offset *= 1<<q.bits - 1
	return q
}

// Estimate returns a number that is about proportional to the cosine of the angle between q and the vector of a code.
func (q *Query) Estimate(code []byte) int64 {
	// With levels 2k-(2^bits-1) for a code and 2l-15 for q, the product is 2·Σ k·(2l-15) - (2^bits-1)·Σ (2l-15).
	var product, ones int
	w := q.words
	for p := range q.bits {
		var sum, set int
		for i := range w {
			x := binary.LittleEndian.Uint64(code[(p*w+i)*8:])
			sum += bits.OnesCount64(x&q.planes[i]) + 2*bits.OnesCount64(x&q.planes[w+i]) +
				4*bits.OnesCount64(x&q.planes[2*w+i]) + 8*bits.OnesCount64(x&q.planes[3*w+i])
			set += bits.OnesCount64(x)
		}
		product += sum << p
		ones += set << p
	}
	scale := int64(binary.LittleEndian.Uint32(code[q.bits*w*8:]))
	return (2*int64(2*product-(1<<queryPlanes-1)*ones) - q.offset) * scale
}

const (
	// deviations is how many standard deviations of an estimate's error a ceiling allows for. One cosine in 4,000 is higher.
	deviations = 3.5
	// leastCeiled is the dimension from which on the errors of estimates are close enough to a normal distribution.
	leastCeiled = 64
)

// codeNoise has the squared tangent of the angle between a rotated vector and its levels, by the number of planes.
var codeNoise = [...]float64{1: 0.571, 2: 0.135}

// Ceiling returns a cosine that a vector of some dimension with this estimate almost never exceeds. It does not fall when
// the estimate rises.
func (q *Query) Ceiling(estimate int64, dimension int) float64 {
	if dimension < leastCeiled {
		return math.Inf(1)
	}
	cosine := float64(estimate) / q.unit
	along := min(max(cosine, 0), 0.9) // only the part of a vector that is orthogonal to q causes an error
	// The conversions keep compilers from fusing a product with a sum, which would round differently on some processors.
	variance := (float64(codeNoise[q.bits]*(1-float64(along*along))) + q.noise) / float64(64*q.words)
	return cosine + float64(deviations*math.Sqrt(variance))
}

// setCode makes q the query for the levels of a code. q has no Ceiling then.
func (q *Query) setCode(code []byte) {
	const lowBits = 0x0101010101010101
	w, ones := q.words, 0
	for i := range w {
		low, high := binary.LittleEndian.Uint64(code[8*i:]), binary.LittleEndian.Uint64(code[8*((q.bits-1)*w+i):])
		// The levels of the query are 5 times those of two planes, and 15 times those of one.
		q.planes[i], q.planes[w+i], q.planes[2*w+i], q.planes[3*w+i] = low, high, low, high
		ones += bits.OnesCount64(low) + 2*bits.OnesCount64(high)
		weights := q.weights[weightAt(64*i):]
		for bit := range 8 {
			twice := 10*(low>>bit&lowBits) + 20*(high>>bit&lowBits)
			binary.LittleEndian.PutUint64(weights[bit*chunkBytes:], (twice+(128-15)*lowBits)^(128*lowBits)) // subtracts 15 in each byte
		}
	}
	q.offset = int64(10*ones-15*64*w) * (1<<q.bits - 1)
}

// codeQuery returns a query for setCode.
func codeQuery(dimension int) *Query {
	return newQuery(make([]int64, padded(dimension)), planes(dimension))
}
