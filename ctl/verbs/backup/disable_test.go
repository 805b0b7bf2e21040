package backup

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestDisable_NoticesTheFollowerOfAnotherHost(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		nextReport time.Duration
		want       bool
	}{
		"another follower runs": {reportEvery + 5*time.Second, true},
		"none does":             {time.Hour, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			stopped := time.Now()
			status := func(context.Context) (api.Status, client.Source, error) {
				record := api.BackupRecord{Follower: api.BackupFollower{At: stopped, Following: true}}
				if time.Since(stopped) >= c.nextReport {
					record.Follower.At = stopped.Add(c.nextReport)
				}

				s := api.Status{At: time.Now(), Regions: make([]api.Region, 1)}
				s.Regions[0].Upkeep = &api.Upkeep{Backups: &record}
				return s, client.Source{}, nil
			}

			if got := anotherFollowerReports(t.Context(), status); got != c.want {
				t.Errorf("%s: got %t", name, got)
			}
		})
	}
}
