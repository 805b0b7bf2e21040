//go:build soak

package sim

import (
	"flag"
	"testing"
)

var cataloguesFlag = flag.Uint64("catalogues", 12, "play this many seeds with a catalogue")

// Members with the same applied index return the same searches and personal feeds while their index is incomplete, also
// members that were installed meanwhile.
func TestSim_Catalogue(t *testing.T) {
	skipForSeed(t)
	seen := map[string]int{}
	for seed := *firstFlag; seed < *firstFlag+*cataloguesFlag; seed++ {
		r := play(t, seed, Options{Catalogue: true})
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		for what, n := range r.Seen {
			seen[what] += n
		}
	}
	for _, what := range []string{
		"results compared after a bulk load", "results compared after a change of settings", "results compared with a personal feed",
		"installed after a bulk load", "installed after a change of settings",
		"results compared after a bulk update", "installed after a bulk update",
	} {
		if t.Logf("%s: %d times", what, seen[what]); seen[what] == 0 {
			t.Errorf("never reached: %s", what)
		}
	}
}
