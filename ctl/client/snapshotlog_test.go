package client_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// logMember starts a member that reports the given roster, and whose log ends at index.
func logMember(t *testing.T, name, history string, index uint64, roster *atomic.Pointer[api.Roster]) (*httptest.Server, api.Member) {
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
		respond(w, api.Snapshot{History: history, Index: index, Until: time.Now(), Files: make([]api.SnapshotFile, 1)})
	})

	server := httptest.NewServer(routes)
	t.Cleanup(server.Close)
	return server, api.Member{Name: name, HTTPAddr: server.Listener.Addr().String()}
}

// A member can join, and the last one that the reader knows can leave, within a few seconds.
func TestLogReader_LearnsOfANewMemberWithEveryRead(t *testing.T) {
	t.Parallel()
	var roster atomic.Pointer[api.Roster]
	leaving, first := logMember(t, "first", "0000000a", 1, &roster)
	_, second := logMember(t, "second", "0000000a", 2, &roster)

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

func TestLogReader_PrefersTheRecoveredSideOfASplitBrain(t *testing.T) {
	t.Parallel()
	original := strings.Repeat("a", 32)
	recovered := original + "00000001" + "0000000b"

	var roster atomic.Pointer[api.Roster]
	givenUp, first := logMember(t, "given-up", original, 1, &roster)
	survivor, second := logMember(t, "survivor", recovered, 2, &roster)
	roster.Store(&api.Roster{Members: []api.Member{first, second}})

	c, err := client.New(client.Options{Endpoints: []string{givenUp.URL}})
	if err != nil {
		t.Fatal(err)
	}
	log := c.LogReader()
	wantHistory := func(when, want string) {
		t.Helper()
		end, err := log.End(t.Context())
		if err != nil || end.History != want {
			t.Fatalf("%s, the log is from history %q, want %q; error: %v", when, end.History, want, err)
		}
	}
	wantHistory("at first", original)

	log.Prefer(api.Snapshot{History: recovered})
	log.Prefer(api.Snapshot{History: original})
	wantHistory("after a backup from each side", recovered)

	survivor.Close()
	wantHistory("without the survivor", original)
}
