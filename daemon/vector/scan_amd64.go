package vector

import "golang.org/x/sys/cpu"

// mostChunks keeps the kernel's sums within 16 bits: a chunk of a code with one plane adds at most 480 to each. Codes with
// two planes have at most two chunks.
const mostChunks = 64

// accelerated sets the first elements of out as Estimates does, and returns their number. It is 0 without AVX2.
func (q *Query) accelerated(out []int64, codes []byte) int {
	chunks, size := len(q.weights)/chunkDimensions, q.codeBytes()
	high := (q.bits - 1) * 8 * q.words
	// Planes that are shorter than a chunk are read together with what follows, which has the weight 0. So the last code
	// may be too close to the end.
	reach := max(size, high+chunks*chunkBytes)
	if !cpu.X86.HasAVX2 || chunks > mostChunks || len(out) == 0 || len(codes) < reach {
		return 0
	}
	n := min(len(out), (len(codes)-reach)/size+1)
	estimatesAVX2(&out[0], &codes[0], n, size, high, &q.weights[0], chunks, q.offset)
	return n
}

// estimatesAVX2 writes the estimates of n > 0 codes of size bytes to out. high is the offset of a code's
// second plane, or 0 if it has none.
//
//go:noescape
func estimatesAVX2(out *int64, codes *byte, n, size, high int, weights *byte, chunks int, offset int64)
