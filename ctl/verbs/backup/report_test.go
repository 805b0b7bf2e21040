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

func TestEarlierFollower_IsStillExpectedAfterARunByHand(t *testing.T) {
	t.Parallel()
	began := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, expected := range []bool{true, false} {
		record := api.BackupRecord{}.With(api.BackupReport{LogUntil: began, Following: new(true)}, began)

		ended := began.Add(5 * time.Second)
		last := api.BackupReport{LogUntil: ended, Following: earlierFollower{known: true, expected: expected}.afterDeparture()}
		if due := record.With(last, ended).LogDue(); due.IsZero() == expected {
			t.Errorf("a follower was expected before: %t; the next report is due at %s", expected, due)
		}
	}
}
