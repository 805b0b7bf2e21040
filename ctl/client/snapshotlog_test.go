package client_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// logMember starts a member that reports the given roster, and whose log ends at index.
func logMember(t *testing.T, name string, index uint64, roster *atomic.Pointer[api.Roster]) (*httptest.Server, api.Member) {
	t.Helper()
	routes := http.NewServeMux()
	respond := func(w http.ResponseWriter, body any) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set(api.HeaderMember, name)
		_ = json.NewEncoder(w).Encode(body) // The client reports a broken response.
	}
	routes.HandleFunc("/cluster/members", func(w http.ResponseWriter, _ *http.Request) {
		respond(w, api.Members{Roster: *roster.Load()})
	})
	routes.HandleFunc("/cluster/snapshot", func(w http.ResponseWriter, _ *http.Request) {
		respond(w, api.Snapshot{History: "0000000a", Index: index, Until: time.Now(), Files: make([]api.SnapshotFile, 1)})
	})

	server := httptest.NewServer(routes)
	t.Cleanup(server.Close)
	return server, api.Member{Name: name, HTTPAddr: server.Listener.Addr().String()}
}

// A member can join, and the last one that the reader knows can leave, within a few seconds.
func TestLogReader_LearnsOfANewMemberWithEveryRead(t *testing.T) {
	t.Parallel()
	var roster atomic.Pointer[api.Roster]
	leaving, first := logMember(t, "first", 1, &roster)
	_, second := logMember(t, "second", 2, &roster)

	c, err := client.New(client.Options{Endpoints: []string{leaving.URL}})
	if err != nil {
		t.Fatal(err)
	}
	log := c.LogReader()
	readWith := func(members ...api.Member) uint64 {
		t.Helper()
		roster.Store(&api.Roster{Members: members})
		end, err := log.End(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return end.Index
	}

	readWith(first)
	readWith(first, second)
	leaving.Close()

	if index := readWith(second); index != 2 {
		t.Errorf("the log ends at %d, want the new member's 2", index)
	}
}
