package recovery

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestMarkForks_DistrustsALaterTermOnlyAfterARollback(t *testing.T) {
	t.Parallel()
	intact, elected := lostCluster(5, 1, 2, 19), lostCluster(5, 2, 3, 21)
	rolledBack := quarantined(elected, "amnesia")

	for name, tc := range map[string]struct {
		survivor     api.RecoverView
		hasEntry     bool
		keeps, forks string
	}{
		"other entries in the same place": {survivor: rolledBack, forks: "a"},
		"a member that merely lags":       {survivor: rolledBack, hasEntry: true, keeps: "a"},
		"the tail of a deposed leader":    {survivor: elected, keeps: "a"},
	} {
		survivorHas := func(entry api.EntryRef) bool { return tc.hasEntry && entry == intact.Last }
		views, hasFork := MarkForks([]api.RecoverView{intact, tc.survivor}, tc.survivor, survivorHas)
		p, err := Plan(views, 7, time.Time{})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		forks := ""
		for _, log := range ForkedLogs(p, views) {
			forks += log.Member
		}
		if forks != tc.forks || hasFork != (forks != "") || namesOf(p.Keeps) != tc.keeps {
			t.Errorf("%s: the plan keeps %q and leaves out %q, want %q and %q", name, namesOf(p.Keeps), forks, tc.keeps, tc.forks)
		}
	}
}
