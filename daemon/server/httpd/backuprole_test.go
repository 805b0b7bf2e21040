package httpd_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/server/httpd"
)

// The role backup permits these routes and no other, on the member that is asked and through its relay.
func TestServer_TheRoleBackupPermitsOnlyBackups(t *testing.T) {
	t.Parallel()
	want := []string{"GET /cluster/status", "GET /cluster/members", "GET /cluster/snapshot", "GET /cluster/snapshot/{id}/{file}", "GET /cluster/erasures", "POST /cluster/backups",
		"PUT /cluster/backups/policy", "POST /cluster/backups/leases"}
	b := start(t, options{peerKey: []byte("secret"), keys: keysByRole(), drills: true}, "a", "b")[1]
	fill := strings.NewReplacer("{id}", "x", "{name}", "x", "{member}", "a", "{file}", "x")
	for _, prefix := range []string{"", api.PathRelay + "a"} {
		var permitted []string
		for _, rt := range httpd.Routes() {
			if rt.Role == "" {
				continue
			}
			g := b.do(rt.Method, prefix+fill.Replace(rt.Path), "", "Authorization", "Bearer backup")
			if g.status != http.StatusForbidden && g.status != http.StatusUnauthorized {
				permitted = append(permitted, rt.Method+" "+rt.Path)
			}
		}
		if !slices.Equal(permitted, want) {
			t.Errorf("with the prefix %q, the role permits %q, want %q", prefix, permitted, want)
		}
	}
}
