package tui

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/checks"
)

func TestOverview_ShowsTheRecoveryPoint(t *testing.T) {
	t.Parallel()
	const cluster = "7f3a9c12d4e8b06f"
	for _, size := range [][2]int{{80, 24}, {160, 48}} {
		calm := watching(false, size[0], size[1], theme.Options{})
		with := func(r checks.BackupsReport) model {
			return pressed(calm.withReport(viewmodel.Report{Query: viewmodel.Query{Tab: "checks"}, At: calm.now, Data: r}, calm.now).draw(), "1")
		}
		now := calm.input(1, false).Status.At
		r := checks.BackupsReport{Store: "/b"}
		shows(t, with(checks.BackupsReport{}), "!recovery point")
		shows(t, with(r), "recovery point none")
		r.Backups = []checks.BackupSummary{{ID: "01", ClusterID: cluster, TakenAt: now.Add(-3 * time.Hour)}}
		shows(t, with(r), "recovery point 3h0m ago", "All is well")
		r.Logs = []checks.LogSummary{{ClusterID: cluster, To: now.Add(-94 * time.Second)}}
		shows(t, with(r), "recovery point 1m34s behind", "The copied log is 1m34s behind.")
		r.ReadAt = calm.now.Add(-90 * time.Second) // The follower is not behind because the console has not looked.
		shows(t, with(r), "recovery point 4s behind", "All is well")
	}
}

func TestOverview_ShowsEachBackupStore(t *testing.T) {
	t.Parallel()
	const hostile = "s3://far\x1b[2J"
	withStores := func(width, height int) model {
		m := watching(false, width, height, theme.Options{})
		s := m.input(1, false).Status

		var record api.BackupRecord
		policies := api.BackupPolicies{Revision: 1}
		agent := api.BackupOffer{Agent: "db1"}
		for i, store := range []string{"/near", hostile} {
			until := s.At.Add(-time.Duration(4+i) * time.Second)
			record = record.With(api.BackupReport{Store: store, LogUntil: until, AgentProgress: api.AgentProgress{Agent: "db1"}}, s.At)
			policies.Stores = append(policies.Stores, api.BackupPolicy{Store: store, Enabled: true, Follow: true, ClusterID: s.ClusterID})
			agent.Stores = append(agent.Stores, api.StoreOffer{Store: store, Serving: true})
		}

		leader := slices.IndexFunc(s.Regions, func(r api.Region) bool { return r.IsLeader })
		s.Regions[leader].Upkeep = &api.Upkeep{Backups: &record, BackupPolicies: &policies, BackupAgents: []api.BackupOffer{agent}}
		return pressed(m.draw(), "1")
	}

	shows(t, withStores(80, 24), "recovery point 5s ago via db1 (worst of 2)")
	shows(t, withStores(120, 40), "recovery point 5s ago via db1 (worst of 2)")
	shows(t, withStores(160, 48), "/near 4s ago via db1", `s3://far\x1b[2J 5s ago via db1`)
	shows(t, pressed(withStores(80, 24), "5"), "SERVED BY", "/near", `s3://far\x1b[2J`)
}
