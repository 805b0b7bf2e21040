package verbs_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// serveKept responds to a request for the requests or the log of a member, and reports whether r is one.
func serveKept(w http.ResponseWriter, r *http.Request) bool {
	feed := api.RequestKind{Route: "GET /feed", Collection: "films", Key: "storefront"}
	failed := feed
	failed.Status, failed.Code = 503, api.CodeNoLeader
	single := api.Request{RequestKind: failed, ID: "order-17", At: eventStart, TookMS: 30, Client: "10.0.0.7"}
	var answer any
	switch r.URL.Path {
	case "/cluster/requests":
		answer = api.Requests{Seconds: 10, Latest: []api.Request{single}, Rows: []api.RequestRow{
			{RequestKind: api.RequestKind{Route: "POST /signals", Collection: "\x1b[2J", Key: "collector"}, Count: 9000, Histogram: []uint32{52, 9000}},
			{RequestKind: api.RequestKind{Route: "GET /cluster/status"}, Count: 10},
			{RequestKind: api.RequestKind{Route: "GET /collections", Key: "ops", Tool: true}, Count: 10},
			{RequestKind: feed, Count: 900, Histogram: []uint32{40, 900}, Slowest: api.Request{RequestKind: feed, ID: "slow-1", At: eventStart, TookMS: 70}},
			{RequestKind: failed, Count: 100, Histogram: []uint32{59, 100}, Slowest: single},
		}}
	case "/cluster/logs":
		answer = api.Logs{Started: eventStart, Last: 2, Lines: []json.RawMessage{
			[]byte(`{"time":"2026-03-01T12:00:00Z","level":"INFO","msg":"\u001b[2J\nforged"}`),
			[]byte(`{"time":"2026-03-01T12:00:01Z","level":"WARN","msg":"request failed","request_id":"order-17"}`),
		}}
	default:
		return false
	}
	_ = json.NewEncoder(w).Encode(answer)
	return true
}

// Of four members, one is down and one runs a release without the routes.
func TestRequestsAndLogs(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newEventCluster(t, "a", "b")
	down := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	t.Cleanup(down.Close)
	c.members = append(c.members, &eventMember{name: "down", url: down.URL})

	for _, tc := range []struct {
		line, has, lacks string
		exit             int
	}{
		{"requests", "MOST OFTEN GET /feed films storefront 200 32ms 10.0% no_leader POST /signals", "/cluster/status", 0},
		{"requests", "GET /feed", "GET /collections", 0},
		{"requests --all", "GET /collections", "\x1b", 0},
		{"requests --key ops", "GET /collections", "storefront", 0},
		{"requests -o json", "GET /collections", "/cluster/status", 0},
		{"requests --all --key -", "GET /cluster/status", "storefront", 0},
		{"requests", "down: its requests are missing", "\x1b", 0},
		{"requests --all", "GET /cluster/status", "\x1b", 0},
		{"requests --key collector --member a", "collector 900", "storefront", 0},
		{"requests --failed", "10.0.0.7 30ms no_leader order-17", "slow-1", 0},
		{"requests --slow --limit 2", "70ms ok slow-1", "order-17", 0},
		{"requests order-17", "WARN request failed request_id=order-17", "slow-1", 0},
		{"requests unknown", "only their latest", "order-17", 5},
		{"requests --since 1h", "expected 1s to 5m", "ROUTE", 64},
		{"logs a", `a INFO \x1b[2J\nforged`, "\x1b", 0},
		{"logs --level warn", "b WARN request failed", "forged", 0},
		{"logs a -n 1", "request failed", "forged", 0},
		{"logs dwon", "did you mean: down", "WARN", 5},
	} {
		exit, out, errs := run(t, []string{c.members[0].url}, strings.Fields(tc.line)...)
		if all := strings.Join(strings.Fields(out+errs), " "); exit != tc.exit || !strings.Contains(all, tc.has) || strings.Contains(all, tc.lacks) {
			t.Errorf("%s: exit %d, want %d with %q and without %q:\n%s%s", tc.line, exit, tc.exit, tc.has, tc.lacks, out, errs)
		}
	}
}
