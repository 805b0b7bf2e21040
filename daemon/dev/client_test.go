package dev

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestClient_WaitsForTheLinkBetweenFollowers(t *testing.T) {
	t.Parallel()
	const opensAt = 3
	var looks atomic.Int64
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		var status api.Status
		if looks.Add(1) < opensAt {
			status.BadLinks = []api.BadLink{{From: "us-west", To: "ap-south", Down: true}}
		}
		_ = json.NewEncoder(w).Encode(status) // The client gives up on a broken response.
	}))
	defer member.Close()

	newClient([]api.DevMember{{Name: "us-east", HTTP: member.URL}}, "").waitLinked(t.Context())
	if got := looks.Load(); got != opensAt {
		t.Errorf("it has returned after %d looks, want %d", got, opensAt)
	}
}
