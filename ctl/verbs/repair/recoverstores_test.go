package repair

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestClusterStores_IncludesThePolicies(t *testing.T) {
	t.Parallel()
	member := func(cluster string, revision uint64, policies ...api.BackupPolicy) api.LocalStatus {
		upkeep := &api.Upkeep{BackupPolicies: &api.BackupPolicies{Revision: revision, Stores: policies}}
		return api.LocalStatus{ClusterID: cluster, Upkeep: upkeep}
	}

	running := []api.LocalStatus{
		{ClusterID: "c"},
		member("c", 1, api.BackupPolicy{Store: "/outdated", Enabled: true, ClusterID: "c"}),
		member("c", 2,
			api.BackupPolicy{Store: "/current", Enabled: true, ClusterID: "c"},
			api.BackupPolicy{Store: "/disabled", ClusterID: "c"},
			api.BackupPolicy{Store: "/inherited", Enabled: true, ClusterID: "original"}),
		member("other", 3, api.BackupPolicy{Store: "/foreign", Enabled: true, ClusterID: "other"}),
	}

	got := slices.DeleteFunc(clusterStores("c", running, time.Now()), func(place string) bool { return place == "" })
	if !slices.Equal(got, []string{"/current"}) {
		t.Errorf("got %q, want only /current", got)
	}
}
