package sim

import (
	"flag"
	"testing"
)

var slowLeadersFlag = flag.Uint64("slow-leaders", seedCount(0, 6), "play this many seeds in which leaders send large writes on slow links")

// A majority with good links keeps committing, and heartbeats that overtake entries violate no rule.
func TestSim_SlowLeaders(t *testing.T) {
	skipForSeed(t)
	if *slowLeadersFlag == 0 {
		t.Skip("needs the tag soak, or -slow-leaders")
	}

	seen := map[string]int{}
	for seed := *firstFlag; seed < *firstFlag+*slowLeadersFlag; seed++ {
		r := play(t, seed, Options{SlowLeaders: true})
		if r.Err != nil {
			t.Error(r.Err)
		}
		for what, n := range r.Seen {
			seen[what] += n
		}
	}

	for _, what := range []string{"slow leader replaced", "heartbeat took the bypass"} {
		t.Logf("%s: %d times", what, seen[what])
		if seen[what] == 0 {
			t.Errorf("never reached: %s", what)
		}
	}
}
