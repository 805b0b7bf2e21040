package api_test

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestBackupStore_ComparesProgressWithThePolicy(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	enabled := time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC)
	policies := api.BackupPolicies{Stores: []api.BackupPolicy{
		{Store: "/backups", Enabled: true, Follow: true, EveryMS: (7 * day).Milliseconds(), SetAt: enabled, ClusterID: "prod"},
		{Store: "/former"},
	}}

	var record api.BackupRecord
	want := func(when string, logDue, fullDue time.Time) api.BackupStore {
		t.Helper()
		stores := policies.With(record, "prod")
		if len(stores) != 1 || !stores[0].LogDue().Equal(logDue) || !stores[0].FullDue().Equal(fullDue) {
			t.Fatalf("%s: got %+v, due at %s and %s; want %s and %s", when, stores, stores[0].LogDue(), stores[0].FullDue(), logDue, fullDue)
		}
		return stores[0]
	}
	want("no agent has ever run", enabled.Add(time.Minute), enabled.Add(7*day+2*time.Hour))

	now := enabled.Add(time.Hour)
	record = record.With(api.BackupReport{Store: "/backups", AgentProgress: api.AgentProgress{Agent: "db1"}}, now)
	want("the first backup takes long", now.Add(time.Minute), enabled.Add(7*day+2*time.Hour))

	record = record.With(api.BackupReport{Store: "/backups", LogUntil: now, AgentProgress: api.AgentProgress{Agent: "db1", SavedAt: now}}, now)
	later := now.Add(30 * time.Second)
	record = record.With(api.BackupReport{Store: "/backups", AgentProgress: api.AgentProgress{Agent: "db2"}}, later)
	store := want("another agent has taken over", now.Add(time.Minute), now.Add(7*day+2*time.Hour))
	if store.ServedBy(later) != "db2" || store.ServedBy(later.Add(time.Hour)) != "" || !store.RecoveryPoint().Equal(now) {
		t.Errorf("the store is served by %q up to %s", store.ServedBy(later), store.RecoveryPoint())
	}

	if !record.LogDue().IsZero() || !record.FullDue().IsZero() {
		t.Error("an agent's reports would still be expected after its policy was disabled")
	}
	if paused := policies.With(record, "staging")[0]; !paused.Paused || !paused.LogDue().IsZero() || !paused.FullDue().IsZero() {
		t.Errorf("a restored cluster expects backups of an inherited policy: %+v", paused)
	}
}
