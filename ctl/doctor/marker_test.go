package doctor

import (
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestWithoutClusterID_GivesTheKubeletTimeToMountTheMarker(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		identity api.Identity
		uptime   time.Duration
		want     string
	}{
		{"a new pod", api.Identity{Declared: true, AwaitsMarker: true}, time.Minute, ""},
		{"a pod without hooks", api.Identity{Declared: true, AwaitsMarker: true}, time.Hour, "create the cluster marker"},
		{"a pod with the marker", api.Identity{Declared: true, ManualBootstrap: true, Marker: "tidal-created"}, time.Hour, ""},
		{"a host", api.Identity{Declared: true}, time.Minute, "set cluster_id: 7f3a"},
	} {
		member := api.Region{Name: "a", Reachable: true, Identity: &c.identity, UptimeMS: new(c.uptime.Milliseconds())}
		got := Named("cluster_id").Check(Input{Status: api.Status{ClusterID: "7f3a", Regions: []api.Region{member}}})
		if got.Bad() != (c.want != "") || !strings.Contains(got.Detail, c.want) {
			t.Errorf("%s: got %+v, want %q", c.name, got, c.want)
		}
	}
}
