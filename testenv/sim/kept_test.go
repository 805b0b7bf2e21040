//go:build soak

package sim

import "testing"

// The seeds that failed once. Their number only grows, so CI plays them in its stage for the simulation.
func TestSim_Kept(t *testing.T) {
	skipForSeed(t)
	for _, seed := range kept(t) {
		if r := play(t, seed, Options{}); r.Err != nil {
			fail(t, r)
		}
	}
}
