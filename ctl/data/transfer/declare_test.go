package transfer

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// A source omits the settings that have their defaults, but a PUT that omits these two would keep the target's.
func TestDeclare_NamesTheSettingsThatATargetWouldKeep(t *testing.T) {
	t.Parallel()
	declared := make(chan api.Schema, 2)
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			var schema api.Schema
			if err := json.NewDecoder(r.Body).Decode(&schema); err != nil {
				t.Error(err)
			}
			declared <- schema
		}
		w.Header().Set(api.HeaderMember, "a")
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(`{"name":"films","version":2,"index":2}`))
	}))
	defer member.Close()
	c, err := client.New(client.Options{Endpoints: []string{member.URL}})
	if err != nil {
		t.Fatal(err)
	}

	target, source := &Cluster{Client: c}, api.Schema{Analysis: 4}
	copying := &applier{Plan: &Plan{target: target}}
	if err := copying.declare(t.Context(), "films", source); err != nil {
		t.Fatal(err)
	}
	restoring := &Destination{Name: "films", cluster: target}
	if err := restoring.declare(t.Context(), source, func(*api.CollectionAnswer) (bool, error) { return true, nil }); err != nil {
		t.Fatal(err)
	}

	for _, transfer := range []string{"copy", "restore"} {
		schema := <-declared
		storesHistories := schema.PersonalFeeds != nil && *schema.PersonalFeeds
		searchesAll := schema.Search != nil && schema.Search.Fields != nil && len(schema.Search.Fields) == 0
		if !storesHistories || !searchesAll {
			t.Errorf("a %s declares %+v", transfer, schema)
		}
	}
}
