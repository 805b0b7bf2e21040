package sim

import (
	"flag"
	"testing"
)

var nonVotersFlag = flag.Uint64("non-voters", seedCount(0, 8), "play this many seeds with non-voters; every fourth has shards, too")

// Every rule holds while members join as non-voters, are demoted and promoted, and suffer the faults of all others.
func TestSim_NonVoters(t *testing.T) {
	skipForSeed(t)
	if *nonVotersFlag == 0 {
		t.Skip("needs the tag soak, or -non-voters")
	}
	seen := map[string]int{}
	for seed := *firstFlag; seed < *firstFlag+*nonVotersFlag; seed++ {
		r := play(t, seed, Options{NonVoters: true, Shards: seed%4 == 0})
		if r.Err != nil {
			t.Error(r.Err)
		}
		for what, n := range r.Seen {
			seen[what] += n
		}
	}
	t.Logf("non-voters replaced: %d; unsafe demotions: %d", seen["non-voter replaced"], seen["demotion unsafe"])
	for _, what := range []string{"non-voter admitted", "non-voter without a leader", "demotion settled", "promotion of a non-voter settled"} {
		if t.Logf("%s: %d times", what, seen[what]); seen[what] == 0 {
			t.Errorf("never reached: %s", what)
		}
	}
}
