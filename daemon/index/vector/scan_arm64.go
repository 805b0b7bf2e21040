package vector

// mostWords keeps the kernel's 16-bit accumulators from overflowing. Each pair of words in a one-plane code
// adds at most 240, and two-plane codes have at most eight words per plane.
const mostWords = 512

// accelerated computes as many leading elements of out as it can with NEON, which every arm64 CPU supports,
// and returns their count. It returns 0 for 64 dimensions or fewer, where a plane is smaller than a register.
func (q *Query) accelerated(out []int64, codes []byte) int {
	n := min(len(out), len(codes)/q.codeBytes())
	if n == 0 || q.words < 2 || q.words > mostWords {
		return 0
	}
	// The dot product of the quantized levels peaks when the code and the query agree in every bit.
	highest := (1<<q.bits - 1) * (1<<queryPlanes - 1) * 64 * q.words
	estimatesNEON(&out[0], &codes[0], n, q.bits, &q.planes[0], 8*q.words, int64(highest))
	return n
}

// estimatesNEON writes the estimates of n > 0 codes with the given number of planes to out. planeBytes is the
// size of each plane in a code and in the query, and must be a multiple of 16.
//
//go:noescape
func estimatesNEON(out *int64, codes *byte, n, planes int, query *uint64, planeBytes int, highest int64)
