package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// Clusters report their state to a hub. If one is lost, the hub shows that its health is unknown.
func TestCluster_ReportsToAHub(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	binary := Binary(t)
	hub := Start(t, binary, Options{Nodes: 1})
	var clusters []*Cluster
	for _, name := range []string{"carts", "films", "users"} {
		clusters = append(clusters, Start(t, binary, Options{Nodes: 1, Args: []string{"--set", "events.cluster=" + name, "--set", "events.publish=" + hub.Members[0].HTTP}}))
	}
	status := func(want string) {
		t.Helper()
		hub.Until("fleet with "+want, func() error {
			var s api.FleetStatus
			if _, err := hub.Do("GET", hub.Members[0], "/fleet/status", nil, &s); err != nil {
				return err
			}
			var rows []string
			for _, r := range s.Rows {
				rows = append(rows, r.Cluster+" "+r.Health)
			}
			slices.Sort(rows)
			if have := strings.Join(rows, ", "); have != want {
				return fmt.Errorf("the hub shows %s", have)
			}
			return nil
		})
	}
	status("carts ok, films ok, users ok")
	clusters[1].Stop()
	status("carts ok, films unknown, users ok")
}
