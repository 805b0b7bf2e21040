package sim

import (
	"flag"
	"testing"
)

var unevenFlag = flag.Uint64("uneven-disks", seedCount(0, 12), "play this many seeds with disks that fill unevenly; every fourth has shards, too")

// Every rule holds while the leader refuses writes for its followers, and members give up their states, amid all other faults.
func TestSim_UnevenDisks(t *testing.T) {
	skipForSeed(t)
	if *unevenFlag == 0 {
		t.Skip("needs the tag soak, or -uneven-disks")
	}
	seen := map[string]int{}
	for seed := *firstFlag; seed < *firstFlag+*unevenFlag; seed++ {
		r := play(t, seed, Options{UnevenDisks: true, Shards: seed%4 == 0})
		if r.Err != nil {
			t.Error(r.Err)
		}
		for what, n := range r.Seen {
			seen[what] += n
		}
	}
	for _, what := range []string{"write refused for the disks of others", "state given up"} {
		if t.Logf("%s: %d times", what, seen[what]); seen[what] == 0 {
			t.Errorf("never reached: %s", what)
		}
	}
}
