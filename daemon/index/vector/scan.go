package vector

import (
	"iter"
	"math"
	"math/bits"
)

const (
	// chunkBytes is the number of bytes of a bit plane that a SIMD kernel reads at once, and chunkDimensions
	// is the same in bits.
	chunkBytes      = 32
	chunkDimensions = 8 * chunkBytes
)

// Above iterates over the positions and estimates of the codes in a valid block that score above *least. The
// loop body may raise *least. Most codes are far from the query, and are skipped without calling it.
func (q *Query) Above(block []byte, least *int64) iter.Seq2[int, int64] {
	return func(yield func(int, int64) bool) {
		if len(block) == 0 {
			return
		}
		var estimates [BlockItems]int64
		q.Estimates(estimates[:BlockCodes(block)], block[blockHeader:])
		i := 0
		for half := range 2 {
			for rest := places(block, half); rest != 0; rest &= rest - 1 {
				if estimates[i] > *least && !yield(64*half+bits.TrailingZeros64(rest), estimates[i]) {
					return
				}
				i++
			}
		}
	}
}

// Estimates fills out with the estimates for the first len(out) of the concatenated codes.
func (q *Query) Estimates(out []int64, codes []byte) {
	size := q.codeBytes()
	for i := q.accelerated(out, codes); i < len(out); i++ {
		out[i] = q.Estimate(codes[i*size:])
	}
}

func (q *Query) codeBytes() int { return 8*q.bits*q.words + scaleBytes }

// weightAt returns the index of dimension in Query.weights. Each chunk is transposed, ordered first by bit
// position and then by byte, so that one mask and one multiplication process the same bit in every byte of a
// plane.
func weightAt(dimension int) int {
	within := dimension % chunkDimensions
	return dimension - within + within%8*chunkBytes + within/8
}

// Angles computes exact cosine similarities between one vector and many others.
type Angles struct {
	numbers []float64
	length  float64
}

// NewAngles returns an Angles that compares vectors with v.
func NewAngles(v []byte) Angles {
	a := Angles{numbers: make([]float64, len(v)/floatBytes), length: math.Sqrt(Dot(v, v))}
	for i := range a.numbers {
		a.numbers[i] = float(v, i)
	}
	return a
}

// Cosine returns Cosine(v, other), bit for bit, in one pass over other instead of three over both.
func (a Angles) Cosine(other []byte) float64 {
	var product, square float64
	for i, x := range a.numbers {
		y := float(other, i)
		product += x * y
		square += y * y
	}
	lengths := a.length * math.Sqrt(square)
	if lengths == 0 {
		return 0
	}
	return product / lengths
}
