//go:build !amd64 && !arm64

package vector

// accelerated returns 0: this architecture has no kernel, so Estimate computes all estimates.
func (*Query) accelerated([]int64, []byte) int { return 0 }
