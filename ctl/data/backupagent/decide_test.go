package backupagent

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestMayServe(t *testing.T) {
	t.Parallel()
	now := time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC)
	restored := func(s *api.BackupStore, f *Findings) {
		s.Paused = true
		s.Policy.ClusterID = "old"
		f.Owner = "old"
		f.HasOwnBackup = false
		f.Replaced = []string{"old"}
		f.RestoredAt = now.Add(-time.Minute)
		f.LastWrite = now.Add(-2 * time.Minute)
	}
	takesOver := func(s *api.BackupStore, f *Findings) {
		s.Policy.TakesOver = true
		f.Owner = "other"
	}

	for name, c := range map[string]struct {
		base, change func(*api.BackupStore, *Findings)
		may          bool
	}{
		"its own store":                  {nil, nil, true},
		"a lost directory on its host":   {nil, func(_ *api.BackupStore, f *Findings) { f.Owner = "" }, true},
		"the same path on another host":  {nil, func(_ *api.BackupStore, f *Findings) { f.Agent = "db2" }, false},
		"a shared directory":             {nil, func(_ *api.BackupStore, f *Findings) { f.Agent, f.HasDirectoryID = "db2", true }, true},
		"another cluster's store":        {nil, func(_ *api.BackupStore, f *Findings) { f.Owner = "other" }, false},
		"the operator takes it over":     {takesOver, nil, true},
		"it was taken back afterwards":   {takesOver, func(s *api.BackupStore, _ *Findings) { s.Progress.SavedVersion = 1 }, false},
		"a takeover was inherited":       {takesOver, func(s *api.BackupStore, _ *Findings) { s.Paused = true }, false},
		"the restore replaced the owner": {restored, nil, true},
		"and the store was lost too":     {restored, func(_ *api.BackupStore, f *Findings) { f.Owner, f.LastWrite = "", time.Time{} }, true},
		"staging on its own hosts":       {restored, func(_ *api.BackupStore, f *Findings) { f.Replaced = nil }, false},
		"staging, with an empty store":   {restored, func(_ *api.BackupStore, f *Findings) { f.Replaced, f.Owner = nil, "" }, false},
		"production has moved on":        {restored, func(_ *api.BackupStore, f *Findings) { f.Owner = "newer" }, false},
		"the owner has written since":    {restored, func(_ *api.BackupStore, f *Findings) { f.LastWrite = now.Add(-30 * time.Second) }, false},
		"the owner has taken it back":    {restored, func(_ *api.BackupStore, f *Findings) { f.HasOwnBackup = true }, false},
	} {
		store := api.BackupStore{Policy: api.BackupPolicy{Store: "/backups", Host: "db1", ClusterID: "own", SetBy: api.SetByOperator, Version: 1}}
		found := Findings{Agent: "db1", Cluster: "own", Owner: "own", HasOwnBackup: true}
		for _, change := range []func(*api.BackupStore, *Findings){c.base, c.change} {
			if change != nil {
				change(&store, &found)
			}
		}

		if err := MayServe(store, found); (err == nil) != c.may {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestNextSave(t *testing.T) {
	t.Parallel()
	at := func(day, hour int) time.Time { return time.Date(2027, 1, day, hour, 0, 0, 0, time.UTC) }
	for _, c := range []struct {
		every      time.Duration
		last, want time.Time
	}{
		{24 * time.Hour, at(5, 1), at(5, 2)},
		{24 * time.Hour, at(5, 2), at(6, 2)},
		{24 * time.Hour, at(5, 23), at(6, 2)},
		{6 * time.Hour, at(5, 9), at(5, 14)},
		{7 * 24 * time.Hour, at(7, 2), at(14, 2)},
	} {
		policy := api.BackupPolicy{EveryMS: c.every.Milliseconds(), AtMS: (2 * time.Hour).Milliseconds()}
		if got, _ := NextSave(policy, c.last); !got.Equal(c.want) {
			t.Errorf("every %s after %s: got %s, want %s", c.every, c.last, got, c.want)
		}
	}

	if _, isScheduled := NextSave(api.BackupPolicy{}, at(5, 1)); isScheduled {
		t.Error("a policy without an interval has a schedule")
	}
}

func TestCheckRetention_NoticesAChangeThatARecoveryHasLost(t *testing.T) {
	t.Parallel()
	noon := time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC)
	stored := api.BackupPolicies{Stores: []api.BackupPolicy{{Store: "/a", Keep: 365, RetentionVersion: 5, RetentionSetAt: noon}}}

	for name, c := range map[string]struct {
		policy api.BackupPolicy
		isLost bool
	}{
		"the change was lost":          {api.BackupPolicy{Store: "/a", Keep: 2, RetentionVersion: 3, RetentionSetAt: noon.Add(-time.Hour)}, true},
		"the policy was only resumed":  {api.BackupPolicy{Store: "/a", Keep: 2, Version: 9, SetAt: noon.Add(time.Hour), RetentionVersion: 3, RetentionSetAt: noon.Add(-time.Hour)}, true},
		"a new policy has the default": {api.BackupPolicy{Store: "/a", Keep: 14, Version: 9, SetAt: noon.Add(time.Hour)}, true},
		"it left the retention alone":  {api.BackupPolicy{Store: "/a", Keep: 365, RetentionVersion: 3, RetentionSetAt: noon.Add(-time.Hour)}, false},
		"the policy was set again":     {api.BackupPolicy{Store: "/a", Keep: 2, RetentionVersion: 4, RetentionSetAt: noon.Add(time.Hour)}, false},
		"an earlier clock was ahead":   {api.BackupPolicy{Store: "/a", Keep: 2, RetentionVersion: 6, RetentionSetAt: noon.Add(-time.Hour)}, false},
		"the lost one keeps less":      {api.BackupPolicy{Store: "/a", Keep: 400, RetentionVersion: 3, RetentionSetAt: noon.Add(-time.Hour)}, false},
		"the store has no such policy": {api.BackupPolicy{Store: "/b", Keep: 2, RetentionVersion: 1}, false},
	} {
		if err := CheckRetention(c.policy, stored); (err != nil) != c.isLost {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
