package hosts

import (
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/restoration"
)

func TestRestore_WaitsForBackupsAndReportsTheOutcome(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		stores    []resumedStore
		mayResume bool
		waited    time.Duration
		isSettled bool
		says      string
	}{
		"no policy yet":       {[]resumedStore{}, true, 0, false, "backups are off"},
		"no policy":           {[]resumedStore{}, true, time.Hour, true, "a copy, such as staging, needs a store of its own"},
		"no response":         {nil, true, time.Hour, true, "check whether"},
		"resumed":             {[]resumedStore{{agent: "a", isTaken: true}}, true, 0, true, "have resumed"},
		"a long first backup": {[]resumedStore{{isTaken: true}}, true, time.Hour, false, "no backup of this cluster yet"},
		"a failed backup":     {[]resumedStore{{isTaken: true, failure: "disk full"}}, true, time.Hour, true, "disk full"},
		"on new machines":     {[]resumedStore{{paused: true}}, false, 0, true, "--override=other_cluster"},
		"not confirmed yet":   {[]resumedStore{{paused: true}}, true, 0, false, "are paused"},
		"a refreshed copy":    {[]resumedStore{{paused: true, isForeign: true}}, true, 0, true, "are paused"},
		"a staging copy":      {[]resumedStore{{paused: true}}, true, time.Hour, true, "are paused"},
	} {
		if got := isSettled(c.stores, c.mayResume, c.waited); got != c.isSettled {
			t.Errorf("%s: settled is %t", name, got)
		}
		if notes := strings.Join(backupNotes(&restoration.Restore{}, c.stores), "\n"); !strings.Contains(notes, c.says) {
			t.Errorf("%s: the notes do not say %q:\n%s", name, c.says, notes)
		}
	}
}
