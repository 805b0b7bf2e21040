package api

import (
	"testing"
	"time"
)

func TestBackupRecord_MergesInAnyOrder(t *testing.T) {
	t.Parallel()
	start := time.Date(2027, 1, 1, 2, 0, 0, 0, time.UTC)
	now := start.Add(time.Hour)
	nightly := BackupRecord{}.With(BackupReport{Saved: true, EveryMS: new(int64(86_400_000)), Following: new(true), LogUntil: start}, start)
	stopped := BackupRecord{}.With(BackupReport{Following: new(false)}, now)
	wrongClock := BackupRecord{}.With(BackupReport{Saved: true, Following: new(true)}, now.AddDate(1, 0, 0))

	want := nightly
	want.Follower = stopped.Follower
	for _, order := range [][]BackupRecord{{nightly, stopped, wrongClock}, {wrongClock, stopped, nightly}, {stopped, wrongClock, nightly, stopped}} {
		var got BackupRecord
		for _, r := range order {
			got = got.Merge(r, now)
		}
		if got != want {
			t.Errorf("the record is %+v, want %+v", got, want)
		}
	}

	// A member whose own clock is far behind loses nothing.
	if got := (BackupRecord{}).Merge(nightly, time.Unix(0, 0)); got != nightly {
		t.Errorf("with a clock of 1970, the record is %+v", got)
	}
	if got := nightly.With(BackupReport{LogUntil: now.Add(time.Minute)}, now); got.LogUntil != now {
		t.Errorf("the log is copied until %v, which is in the future", got.LogUntil)
	}
}
