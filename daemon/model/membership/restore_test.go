package membership

import (
	"strings"
	"testing"
)

func TestDecideBootstrap_Restore(t *testing.T) {
	// Neither a member with a backup nor one that lacks the permission to create a cluster reports that it is fresh.
	as := func(name string, role RestoreRole) Answer {
		a := fresh(name)
		a.Kind = AnswerAwaiting
		a.Restore = role
		return a
	}
	otherFile := as("c", RestoreJoins)
	otherFile.Topology[0]++

	for name, c := range map[string]struct {
		self   string
		role   RestoreRole
		others []Answer
		want   string
	}{
		"the only one with a backup":  {"b", RestoreWants, []Answer{as("a", RestoreJoins), as("c", RestoreJoins)}, "make as 1: b a c"},
		"the first one with a backup": {"a", RestoreWants, []Answer{as("b", RestoreWants), as("c", RestoreWants)}, "make as 1: a b c"},
		"a later one with a backup":   {"b", RestoreWants, []Answer{as("a", RestoreWants), as("c", RestoreWants)}, "wait a (it will restore"},
		"declared first, no backup":   {"a", RestoreJoins, []Answer{fresh("b"), as("c", RestoreWants)}, "wait b (its tidald  cannot join a restore; upgrade it), c (it will"},
		"another one has begun":       {"a", RestoreWants, []Answer{as("b", RestoreRuns), as("c", RestoreJoins)}, "wait b (it is restoring"},
		"both have begun":             {"a", RestoreRuns, []Answer{as("b", RestoreRuns), as("c", RestoreJoins)}, "wait b (it is restoring"},
		"it has begun before another": {"b", RestoreRuns, []Answer{as("a", RestoreWants), as("c", RestoreJoins)}, "make as 1: b a c"},
		"one is silent":               {"a", RestoreWants, []Answer{as("b", RestoreJoins)}, "wait c (no response)"},
		"one was called":              {"a", RestoreWants, []Answer{as("b", RestoreJoins), as("c", RestoreNone)}, "wait c (it has no data, and waits"},
		"one is too old":              {"a", RestoreWants, []Answer{as("b", RestoreJoins), fresh("c")}, "wait c (its tidald"},
		"one has another file":        {"a", RestoreWants, []Answer{as("b", RestoreJoins), otherFile}, "refuse topology_mismatch"},
		"a lost disk with a backup":   {"a", RestoreWants, []Answer{initialised("b", abc(lostA))}, "refuse lost_disk"},
	} {
		b := Bootstrap{
			Name: c.self, Incarnation: incOf(c.self), Declared: declared("a", "b", "c"), Topology: [32]byte{7},
			Restore: c.role, Answers: map[string]Answer{},
		}
		for _, a := range c.others {
			b.Answers[a.Name] = a
		}

		d := DecideBootstrap(b)
		if got := sentence(d); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
		if stored, err := DecodeGenesis(d.Genesis.Encode()); d.Act == BootstrapMake && (err != nil || !stored.IsRestore()) {
			t.Errorf("%s: the genesis is not that of a restore: %+v, %v", name, stored, err)
		}
	}
}
