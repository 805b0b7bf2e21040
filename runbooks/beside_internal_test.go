package runbooks

import (
	"context"
	"testing"
)

func TestStopWarning_ReportsOnlyTheLoadsOwnFailure(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"it exits with 0":             {context.Canceled, ""},
		"the signal kills it":         {&CommandError{Exit: -1, Why: "terminated"}, ""},
		"its shell reports the kill":  {&CommandError{Exit: 143, Why: "exit status 143"}, ""},
		"its final check has a fault": {&CommandError{Exit: 1, Why: "3 orders are missing"}, "warning: when the load was stopped, 3 orders are missing"},
	} {
		if got := stopWarning(c.err); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
