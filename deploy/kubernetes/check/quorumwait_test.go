package check

import (
	"strings"
	"testing"
)

func TestQuorumWait_AddsAHookToTheVotersUnlessItIsZero(t *testing.T) {
	for values, want := range map[string]struct {
		hooks       int
		gracePeriod string
	}{
		"nonVoters.enabled=true":               {1, "28860"},
		"nonVoters.enabled=true,quorumWait=0s": {0, "60"},
		"nonVoters.enabled=true,quorumWait=2m": {1, "180"},
	} {
		out, err := offline(t, "template", "tidal", chart, "--set", values)
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}

		if hooks := strings.Count(out, "preStop:"); hooks != want.hooks {
			t.Errorf("%s: %d containers have a preStop hook, want %d", values, hooks, want.hooks)
		}
		if !strings.Contains(out, "terminationGracePeriodSeconds: "+want.gracePeriod+"\n") {
			t.Errorf("%s: no pod has a grace period of %s seconds", values, want.gracePeriod)
		}
	}
}
