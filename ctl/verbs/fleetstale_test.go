package verbs_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestFleet_StaleData(t *testing.T) {
	t.Parallel()
	member := func(health string, stale *api.FleetStale) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(api.HeaderMember, "hub")
			answerJSON(t, w, http.StatusOK, api.FleetStatus{Health: health, Counts: map[string]int{api.HealthOK: 1}, Stale: stale})
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	since := time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC)
	cut := member(api.HealthUnknown, &api.FleetStale{Cause: api.StaleMember, Since: &since, Detail: "no leader"})
	if exit, out, errs := run(t, []string{cut}, "fleet", "status", "--exit-code"); exit != 11 || !strings.Contains(out, "stale since 2020-01-02T03:04:05Z") {
		t.Errorf("only a member that is cut off: exit %d %s\n%s", exit, errs, out)
	}
	if exit, out, errs := run(t, []string{cut, member(api.HealthOK, nil)}, "fleet", "status", "--exit-code"); exit != 0 || strings.Contains(out, "stale") {
		t.Errorf("with a current member: exit %d %s\n%s", exit, errs, out)
	}
}
