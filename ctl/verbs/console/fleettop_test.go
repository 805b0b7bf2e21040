package console

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel/fleet"
)

func TestFleetSource_FollowsTheHub(t *testing.T) {
	t.Parallel()
	in := func(region, name string) api.ClusterEvent {
		return api.ClusterEvent{Cluster: name, Health: api.HealthOK, Labels: map[string]string{"region": region}}
	}
	page := func(snapshot string, complete bool, events ...api.ClusterEvent) api.EventsPage {
		return api.EventsPage{Epoch: "h-0", Snapshot: snapshot, NextCursor: snapshot, Complete: complete, Events: events}
	}
	responses := make(chan any, 3)
	hub := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "hub")
		select {
		case response := <-responses:
			if p, ok := response.(*api.Problem); ok {
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(p.Status)
			}
			_ = json.NewEncoder(w).Encode(response)
		default:
			t.Errorf("unexpected request %s", r.URL)
		}
	}))
	defer hub.Close()
	c, err := client.New(client.Options{Endpoints: []string{hub.URL}})
	if err != nil {
		t.Fatal(err)
	}
	const match = "region=eu,pg-*"
	matches, err := clusterMatcher(match)
	if err != nil {
		t.Fatal(err)
	}
	source := newFleetSource(c, match, matches)
	for _, step := range []struct {
		name      string
		responses []any
		want      string
	}{
		{"the worst first", []any{api.FleetStatus{Rows: []api.ClusterEvent{in("eu", "pg-1")}, More: 2, Counts: map[string]int{"ok": 3}}}, "3 clusters: pg-1"},
		{"all pages", []any{page("1", false, in("eu", "carts"), in("eu", "pg-1"), in("eu", "pg-2")), page("1", true, in("eu", "pg-3"), in("us", "pg-4"))}, "3 clusters: pg-1 pg-2 pg-3"},
		{"no change", []any{page("1", true)}, "3 clusters: pg-1 pg-2 pg-3"},
		{"an error between pages", []any{page("2", false, api.ClusterEvent{Cluster: "pg-1", Removed: true}), api.NewProblem(api.CodeNotAllowed, "no")}, "error"},
		{"labels change", []any{page("2", true, in("us", "pg-2"), in("eu", "pg-4"))}, "2 clusters: pg-3 pg-4"},
		{"the hub asks for a reload", []any{api.NewProblem(api.CodeRestart, "again"), page("3", true, in("eu", "pg-5"))}, "1 cluster: pg-5"},
	} {
		for _, response := range step.responses {
			responses <- response
		}
		got := "error"
		if list, err := source.Clusters(t.Context()); err == nil {
			screen := fleet.Build(fleet.State{Rows: fleet.Query{List: list}.Rows()}, time.Time{}, 10)
			got = screen.Total + ":"
			for _, row := range screen.Rows {
				got += " " + row.Name
			}
		}
		if got != step.want {
			t.Fatalf("%s: got %q, want %q", step.name, got, step.want)
		}
	}
	if _, err := clusterMatcher("pg-["); err == nil || !strings.Contains(err.Error(), `"pg-["`) {
		t.Errorf("a broken pattern: %v", err)
	}
}
