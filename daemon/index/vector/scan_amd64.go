package vector

import "golang.org/x/sys/cpu"

// mostChunks keeps the kernel's 16-bit accumulators from overflowing. Each chunk of a one-plane code adds at
// most 480, and two-plane codes have at most two chunks.
const mostChunks = 64

// accelerated computes as many leading elements of out as it can with AVX2, and returns their count. It
// returns 0 if AVX2 is unavailable.
func (q *Query) accelerated(out []int64, codes []byte) int {
	chunks, size := len(q.weights)/chunkDimensions, q.codeBytes()
	high := (q.bits - 1) * 8 * q.words
	// The kernel reads whole chunks, so it overruns shorter planes. The extra bytes have zero weight, but
	// must still lie within codes, so codes too near the end are left to the caller.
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
