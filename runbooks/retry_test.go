package runbooks

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
)

func TestStep_RetriesItsCommandWithinItsLimit(t *testing.T) {
	for _, c := range []struct {
		retry    bool
		failsFor time.Duration
		want     Verdict
	}{{false, time.Second, Fail}, {true, time.Second, Pass}, {true, time.Hour, Fail}} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			r := Run{Command: func(context.Context, string) error {
				if time.Since(start) < c.failsFor {
					return &CommandError{Exit: exitcode.DrillFailed, Why: "not yet"}
				}
				return nil
			}}
			if got := r.try(t.Context(), Step{Command: "x", Retry: c.retry, Within: time.Minute}); got.Verdict != c.want || time.Since(start) > time.Minute {
				t.Errorf("%+v: %+v", c, got)
			}
		})
	}
}
