package copies

import (
	"math"
	"testing"
)

func TestBatchLimits(t *testing.T) {
	t.Parallel()
	const mib, reserve = 1 << 20, 4 << 20
	for _, c := range []struct{ free, bytes, deletions uint64 }{
		{mib, 0, 0},
		{2 * mib, 64 << 10, 1},
		{32 * mib, mib, 16},
		{10_000 * mib, readBytes, 5000},
		{math.MaxUint64, readBytes, 1<<43 - 1},
	} {
		if bytes, deletions := batchLimits(c.free, reserve); bytes != c.bytes || deletions != c.deletions {
			t.Errorf("%d bytes free: %d bytes and %d deletions, want %d and %d", c.free, bytes, deletions, c.bytes, c.deletions)
		}
	}
}
