package api

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestBackupRecord_MergesStoresInAnyOrder(t *testing.T) {
	t.Parallel()
	start := time.Date(2027, 1, 1, 2, 0, 0, 0, time.UTC)
	now := start.Add(time.Hour)
	near := BackupRecord{}.With(BackupReport{Store: "/near", LogUntil: now}, now)
	far := BackupRecord{}.With(BackupReport{Store: "s3://far", LogUntil: start}, start)
	retired := BackupRecord{}.With(BackupReport{Store: "s3://far", Retired: true}, now)

	if due := near.Merge(far, now).LogDue(); !due.Equal(start.Add(BackupLogLimit)) {
		t.Errorf("the log is due at %v, want the deadline of the store that is furthest behind", due)
	}

	want := slices.Concat(near.Stores(), retired.Stores())
	for _, order := range [][]BackupRecord{{near, far, retired}, {retired, far, near}, {far, retired, near, far}} {
		var got BackupRecord
		for _, r := range order {
			got = got.Merge(r, now)
		}
		if !slices.Equal(got.Stores(), want) {
			t.Errorf("the stores are %+v, want %+v", got.Stores(), want)
		}

		// Members write the record to disk whenever it differs.
		if got.Merge(far, now) != got {
			t.Error("merging an old report changes the record")
		}
	}
}

func TestBackupRecord_ForgetsTheStoresThatHaveBeenSilentLongest(t *testing.T) {
	t.Parallel()
	now := time.Date(2027, 1, 1, 2, 0, 0, 0, time.UTC)
	var r BackupRecord
	for i := range MaxFollowedStores + 1 {
		r = r.With(BackupReport{Store: fmt.Sprintf("/%02d", i)}, now.Add(time.Duration(i)*time.Second))
	}

	if stores := r.Stores(); len(stores) != MaxFollowedStores || stores[0].Store != "/01" {
		t.Errorf("the stores are %+v", stores)
	}
}

func TestStatus_BackupRecordPrefersTheAgentThatHasArchivedMore(t *testing.T) {
	now := time.Date(2027, 1, 10, 12, 0, 0, 0, time.UTC)
	report := func(agent string, ago time.Duration, until time.Time) Region {
		stores := []FollowedStore{{Store: "/backups", At: now.Add(-ago), LogUntil: until, AgentProgress: AgentProgress{Agent: agent}}}
		return Region{Upkeep: &Upkeep{Backups: &BackupRecord{Followed: &stores}}}
	}

	recent := now.Add(-10 * time.Second)
	for name, c := range map[string]struct {
		earlier, latest time.Time // how far the two reports say that the log reaches
		want            string
	}{
		"the latest is from behind a partition": {recent, now.Add(-time.Minute), "earlier"},
		"the latest has taken over":             {recent, now, "latest"},
		"the latest has archived nothing yet":   {recent, time.Time{}, "latest"},
		"the earlier has a wrong clock":         {now.Add(24 * time.Hour), recent, "latest"},
	} {
		s := Status{At: now, Regions: []Region{report("earlier", 5*time.Second, c.earlier), report("latest", 0, c.latest)}}
		if record, _ := s.BackupRecord(); record.Stores()[0].Agent != c.want {
			t.Errorf("%s: the report is from %q, want %q", name, record.Stores()[0].Agent, c.want)
		}
	}
}
