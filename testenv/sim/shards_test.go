package sim

import "testing"

// Acknowledged writes to a sharded collection survive what acknowledged writes survive, although only some members
// apply them.
func TestSim_Shards(t *testing.T) {
	skipForSeed(t)
	if *shardedFlag == 0 {
		t.Skip("needs the tag soak, or -sharded")
	}
	seen := map[string]int{}
	for seed := *firstFlag; seed < *firstFlag+*shardedFlag; seed++ {
		r := play(t, seed, Options{Shards: true})
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		for what, n := range r.Seen {
			seen[what] += n
		}
	}
	t.Logf("copies: %d lost, %d of them damaged, %d fetched; disks: %d replaced, %d lost during an absence",
		seen["copy lost"], seen["copy damaged"], seen["copy fetched"], seen["lost disk replaced"], seen["disk lost during an absence"])
	for _, what := range []string{"copy compared", "shard complete", "log compacted with shards", "copy lost", "copy fetched", "copy given up",
		"long absence", "lost disk replaced", "log of another member read"} {
		if seen[what] == 0 {
			t.Errorf("never reached: %s", what)
		}
	}
}
