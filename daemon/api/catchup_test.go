package api

import "testing"

func TestCatchUp_ExplainsALateAcknowledgementOnlyUntilItFallsBehind(t *testing.T) {
	t.Parallel()
	stuck := MemberProgress{Condition: ConditionStuck, Stage: StageReplicate}

	for name, c := range map[string]struct {
		catchUp *CatchUp
		want    bool
	}{
		"none":                 {nil, false},
		"under way":            {&CatchUp{Phase: CatchUpLog, Condition: CatchUpAdvancing, Done: 5, Total: 9}, true},
		"has just got all":     {&CatchUp{Phase: CatchUpLog, Condition: CatchUpFollowing, Done: 9, Total: 9}, true},
		"does not get closer":  {&CatchUp{Phase: CatchUpLog, Condition: CatchUpFollowing, Done: 5, Total: 9}, false},
		"stalled with no goal": {&CatchUp{Phase: CatchUpLog, Condition: CatchUpStalled}, false},
	} {
		if got := c.catchUp.Explains(stuck); got != c.want {
			t.Errorf("%s: Explains = %t, want %t", name, got, c.want)
		}
	}
}
