package client_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// A member records a security event for each request that the backup role does not permit.
func TestStatus_OfABackupNeedsOnlyItsRoleDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	status := scenes.Status([]string{"a", "b", "c"}, 0)
	scenes.Row(&status, "a").Capabilities = ident.Required.Names()
	scenes.Row(&status, "c").Capabilities = ident.Supported.Names()
	scenes.Row(&status, "c").Ready = new(false)

	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/cluster/status" {
			t.Errorf("the client has requested %s", r.URL.Path)
		}
		w.Header().Set(api.HeaderMember, "b")
		_ = json.NewEncoder(w).Encode(status) // The client reports a failure.
	}))
	defer member.Close()

	c, err := client.New(client.Options{Endpoints: []string{member.URL}})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := c.Status(client.WithBackupReports(t.Context())); err != nil {
		t.Fatal(err)
	}
}
