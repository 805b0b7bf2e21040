package backup

import (
	"context"
	"errors"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestStoppedOnPurpose(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		cause error
		want  bool
	}{
		{&ctl.InterruptedError{Signal: os.Interrupt}, true},
		{context.DeadlineExceeded, true},
		{&ctl.InterruptedError{Signal: syscall.SIGTERM}, false},
		{nil, false}, // The follower has failed.
	} {
		if got := stoppedOnPurpose(c.cause); got != c.want {
			t.Errorf("stoppedOnPurpose(%v) = %v", c.cause, got)
		}
	}
}

func TestFollowerReports_FollowTheStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sent := make(chan api.BackupReport, 1)
		results := make(chan error, 1)
		r := newFollowerReports(func(_ context.Context, report api.BackupReport) error {
			sent <- report
			return <-results
		})
		go r.run(t.Context())

		expect := func(what string, until time.Time, result error, want bool) {
			t.Helper()
			r.reach(until)
			synctest.Wait()
			if got := len(sent) > 0; got != want {
				t.Fatalf("%s: a report was sent: %v", what, got)
			}
			if want {
				results <- result
				if report := <-sent; !report.LogUntil.Equal(until) || !*report.Following {
					t.Errorf("%s: the report is %+v", what, report)
				}
				synctest.Wait()
			}
		}

		expect("the first segment", time.Time{}, nil, true)
		expect("the first full backup", time.Now(), nil, true)
		expect("the next segment", time.Now(), nil, false)

		<-time.After(time.Hour)
		if len(sent) > 0 {
			t.Fatal("a report was sent although the store has accepted nothing")
		}
		expect("a later segment", time.Now(), errors.New("no response"), true)
		expect("the segment after a failure", time.Now(), nil, true)
	})
}
