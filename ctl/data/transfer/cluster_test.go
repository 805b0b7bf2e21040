package transfer

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// A refused request would appear in the cluster's audit events.
func TestCommitted_ReadsOnlyWhatTheKeyMayRead(t *testing.T) {
	t.Parallel()
	for readable, want := range map[string][]string{
		"posts":               {"/collections", "/collections"},
		api.DefaultCollection: {"/collections", "/feed", "/feed"},
	} {
		paths := make(chan string, 10)
		member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			paths <- r.URL.Path
			listing := api.Collections{Collections: []api.CollectionSize{{Name: readable}}, Reflects: api.Reflects{AppliedIndex: 7}}
			w.Header().Set(api.HeaderMember, "db1")
			_ = json.NewEncoder(w).Encode(listing) // It also decodes as an empty feed. The client reports a broken response.
		}))
		t.Cleanup(member.Close)

		c, err := client.New(client.Options{Endpoints: []string{member.URL}})
		if err != nil {
			t.Fatal(err)
		}

		cluster := &Cluster{Client: c}
		for range 2 {
			if index, err := cluster.committed(t.Context()); index != 7 || err != nil {
				t.Errorf("a key for %s: got index %d, %v; want 7", readable, index, err)
			}
		}

		var got []string
		for len(paths) > 0 {
			got = append(got, <-paths)
		}
		if !slices.Equal(got, want) {
			t.Errorf("a key for %s: requested %v, want %v", readable, got, want)
		}
	}
}
