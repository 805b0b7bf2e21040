package verbs_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// hub is an event hub with three clusters.
func hub(t *testing.T) string {
	s := httptest.NewServer(http.HandlerFunc(serveHub))
	t.Cleanup(s.Close)
	return s.URL
}

func serveHub(w http.ResponseWriter, r *http.Request) {
	at := time.Now()
	pg := api.ClusterEvent{ID: 7, Cluster: "pg-17", At: at.Add(-3 * time.Minute), Kind: "failover", Health: "critical", Since: at.Add(-190 * time.Second), Text: "no primary", Labels: map[string]string{"version": "16.3", "region": "eu"}}
	history := api.ClusterHistory{Cluster: "pg-17", Events: []api.ClusterEvent{pg}, Next: "3"}
	mux := http.NewServeMux()
	for route, value := range map[string]any{
		"GET /fleet/status": api.FleetStatus{
			Health: "critical", Counts: map[string]int{"critical": 1, "unknown": 0, "degraded": 0, "ok": 1200}, By: "region",
			Groups: []api.FleetGroup{{Value: "", Counts: map[string]int{"ok": 1200}}, {Value: "eu", Counts: map[string]int{"critical": 1}}},
			Rows:   []api.ClusterEvent{pg, {ID: 1, Cluster: "pg-1", Kind: "started", Health: "ok", At: at, Since: at.Add(-time.Hour)}}, More: 1199,
		},
		"GET /fleet/clusters/pg-17/events": history,
		"POST /fleet/keys":                 api.FleetKey{Pattern: "pg-*", Key: "publish:x"},
		"DELETE /fleet/clusters/pg-17":     pg,
		"GET /healthz":                     api.Alive{Alive: true},
	} {
		mux.HandleFunc(route, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set(api.HeaderMember, "us-east")
			_ = json.NewEncoder(w).Encode(value)
		})
	}
	mux.ServeHTTP(w, r)
}

func TestFleet(t *testing.T) {
	t.Parallel()
	exit, out, errs, _ := runInFakeTime(t, http.HandlerFunc(serveHub), "fleet", "status", "--by", "region", "--exit-code")
	const want = `critical  1,201 clusters: 1 critical, 1,200 ok
  1,199 more clusters are not shown; --limit shows more

by region
REGION  CRITICAL  UNKNOWN  DEGRADED     OK
-              0        0         0  1,200
eu             1        0         0      0

the worst clusters
CLUSTER  HEALTH    SINCE  REGION  VERSION  WHY
pg-17    critical  3m10s  eu      16.3     no primary
pg-1     ok         1h0m  -       -        started
`
	if exit != 11 || out != want {
		t.Errorf("exit %d %s\n%swant\n%s", exit, errs, out, want)
	}
	if exit, out, errs = run(t, []string{hub(t)}, "fleet", "events", "pg-17"); exit != 0 || !strings.Contains(out, "critical  pg-17\n  there are older events: --after 3\n") || !strings.Contains(out, "  failover  critical  no primary") {
		t.Errorf("exit %d %s\n%s", exit, errs, out)
	}
	if exit, out, errs = run(t, []string{hub(t)}, "fleet", "forget", "pg-17", "--confirm=pg-17"); exit != 0 || !strings.HasPrefix(out, "removed pg-17 from the hub\n") {
		t.Errorf("forget: exit %d %s\n%s", exit, errs, out)
	}
	if exit, _, _ = run(t, []string{dead(t)}, "fleet", "status", "--exit-code"); exit != 11 {
		t.Errorf("without a hub: exit %d, want 11", exit)
	}
}

func TestFleet_WithoutClustersSaysHowToBegin(t *testing.T) {
	t.Parallel()
	empty := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(api.HeaderMember, "us-east")
		answerJSON(t, w, http.StatusOK, api.FleetStatus{Health: api.HealthOK})
	})
	if exit, out, errs, _ := runInFakeTime(t, empty, "fleet", "status"); exit != 0 || !strings.Contains(out, "no clusters\n  clusters appear") {
		t.Errorf("exit %d %s\n%s", exit, errs, out)
	}
	if _, out, _, _ := runInFakeTime(t, empty, "fleet", "status", "--match", "typo"); strings.Contains(out, "clusters appear") {
		t.Errorf("with a filter that matches nothing:\n%s", out)
	}
}
