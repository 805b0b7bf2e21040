package vector

// mostWords keeps the kernel's sums within 16 bits: two words of a code with one plane add at most 240 to each. Codes with two
// planes have at most eight words in each.
const mostWords = 512

// accelerated sets the first elements of out as Estimates does, and returns their number. It is 0 for up to 64 dimensions, whose
// planes are shorter than a register. Every arm64 processor has NEON.
func (q *Query) accelerated(out []int64, codes []byte) int {
	n := min(len(out), len(codes)/q.codeBytes())
	if n == 0 || q.words < 2 || q.words > mostWords {
		return 0
	}
	// The product of the levels is highest if all bits of the code and the query agree.
	highest := (1<<q.bits - 1) * (1<<queryPlanes - 1) * 64 * q.words
	estimatesNEON(&out[0], &codes[0], n, q.bits, &q.planes[0], 8*q.words, int64(highest))
	return n
}

// estimatesNEON writes the estimates of n > 0 codes with the given number of planes to out. planeBytes is the
// size of each plane in a code and in the query, and must be a multiple of 16.
//
//go:noescape
func estimatesNEON(out *int64, codes *byte, n, planes int, query *uint64, planeBytes int, highest int64)
