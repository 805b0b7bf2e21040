//go:build unix

package tui

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

func TestPty_FleetOpensAClusterAndReturns(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	path, err := tidalctl()
	if err != nil {
		t.Fatal(err)
	}
	clusters := fleetOf(3)
	hub := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "hub")
		_ = json.NewEncoder(w).Encode(map[string]any{
			"/fleet/status":          api.FleetStatus{Rows: clusters},
			"/api/v2/events":         api.EventsPage{Events: clusters, NextCursor: "1", Complete: true},
			"/api/v2/events/changes": api.EventsPage{NextCursor: "1", Complete: true},
		}[r.URL.Path])
	}))
	t.Cleanup(hub.Close)
	config := filepath.Join(t.TempDir(), "config.yaml")
	contexts := fmt.Sprintf("contexts:\n- {name: carts-0, endpoints: [%q]}\n- {name: films-1, endpoints: [%[1]q], token_file: missing}\n", serve(t, "us-east", "").URL)
	if err := os.WriteFile(config, []byte(contexts), 0o600); err != nil {
		t.Fatal(err)
	}
	w := start(t, []string{"TIDALCTL_CONFIG=" + config, "TIDALCTL_ENDPOINTS=" + hub.URL}, path, "fleet", "top", "--color=always")
	w.await("3 clusters", "enter open")
	w.press("\r")
	w.await("from us-east")
	w.press("q")
	w.await("3 clusters", "1 of 3")
	w.press("j")
	w.await("2 of 3")
	w.press("\r")
	w.await("films-1: ", "2 of 3")
	w.press("q")
	if code := w.exit(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	w.restored()
}
