package main

import (
	"math"
	"testing"
)

func TestMemoryLimit(t *testing.T) {
	const unset = math.MaxInt64
	for name, c := range map[string]struct{ container, heap, want int64 }{
		"no limit":               {0, unset, 0},
		"only a container":       {2000, unset, 2000},
		"only GOMEMLIMIT":        {0, 1800, 2000},
		"a smaller container":    {1000, 1800, 1000},
		"a smaller GOMEMLIMIT":   {4000, 1800, 2000},
		"what tidald sets":       {2000, heapShare(2000), 2000},
		"GOMEMLIMIT is 0":        {2000, 0, 2000},
		"GOMEMLIMIT is enormous": {2000, unset - 1, 2000},
	} {
		if got := memoryLimit(c.container, c.heap); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
