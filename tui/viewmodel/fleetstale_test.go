package viewmodel_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

func TestBuildFleet_SaysThatTheDataIsStale(t *testing.T) {
	t.Parallel()
	since := time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC)
	list := viewmodel.WorstOfFleet(api.FleetStatus{Rows: []api.ClusterEvent{{Cluster: "a", Health: api.HealthOK}}})
	list = list.Stale(&api.FleetStale{Cause: api.StaleSource, Since: &since, Detail: "no MySQL"})
	f := viewmodel.BuildFleet(viewmodel.FleetState{Rows: viewmodel.FleetQuery{List: list}.Rows()}, since.Add(time.Minute), 10)
	if f.Shared.Level != "UNKNOWN" || !f.Shared.Old || !strings.Contains(f.Notice, "stale since 2020-01-02T03:04:05Z") {
		t.Errorf("level %s, old %t, notice %q", f.Shared.Level, f.Shared.Old, f.Notice)
	}
}
