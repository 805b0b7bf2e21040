package console

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// The history is requested once. A member without vitals still gives a sample.
func TestLooker_Vitals(t *testing.T) {
	for _, offered := range []bool{true, false} {
		var mu sync.Mutex
		var asked []int
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var body any = api.Status{Observer: "a", Leader: new("a"), Health: api.Health{Level: api.HealthOK}}
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set(api.HeaderMember, "a")
			if r.URL.Path == "/cluster/vitals" {
				seconds, _ := strconv.Atoi(r.URL.Query().Get("seconds")) // 0 fails the test below.
				mu.Lock()
				asked = append(asked, seconds)
				mu.Unlock()
				body = (api.VitalsSeries{Cluster: []*api.Vitals{{Reads: 7}}})
				if !offered {
					w.Header().Set("Content-Type", "application/problem+json")
					w.WriteHeader(http.StatusNotFound)
					body = api.Problem{Code: api.CodeNoRoute, Status: http.StatusNotFound}
				}
			}
			_ = json.NewEncoder(w).Encode(body)
		}))
		t.Cleanup(server.Close)
		c, err := client.New(client.Options{Endpoints: []string{server.URL}, Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		l := &looker{client: c, ctx: t.Context()}
		for range 2 {
			if got := l.vitals(t.Context()); (got != nil) != offered {
				t.Fatalf("offered %t: the vitals are %+v", offered, got)
			}
		}
		if sample, err := l.Look(t.Context()); err != nil || sample.Status == nil {
			t.Fatalf("offered %t: %+v, %v", offered, sample, err)
		}
		mu.Lock()
		if asked[0] != api.VitalsSeconds || offered && (asked[1] < vitalsOverlap || asked[1] >= api.VitalsSeconds) {
			t.Errorf("offered %t: the requests were for %v seconds", offered, asked)
		}
		mu.Unlock()
	}
}
