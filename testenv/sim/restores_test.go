package sim

import "testing"

// A cluster that begins with a backup keeps every rule, whatever happens while it does.
func TestSim_Restores(t *testing.T) {
	skipForSeed(t)
	if *restoredFlag == 0 {
		t.Skip("needs the tag soak, or -restored")
	}
	former, err := SaveFormer(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]int{}
	for seed := *firstFlag; seed < *firstFlag+*restoredFlag; seed++ {
		r := play(t, seed, Options{Restore: former})
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		for what, n := range r.Seen {
			seen[what] += n
		}
	}
	for _, what := range []string{"power cut during a restore", "power lost during birth", "former member refused", "former position refused", "artifact installed", "feed followed"} {
		if seen[what] == 0 {
			t.Errorf("never reached: %s", what)
		}
	}
}
