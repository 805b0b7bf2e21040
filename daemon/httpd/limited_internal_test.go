package httpd

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/proxy"
)

// Earlier releases parse a forwarded query without calling adoptGrants first.
func TestWithGrants_EarlierReleasesRejectTheRequest(t *testing.T) {
	key := auth.Principal{Roles: []auth.Role{auth.Read}, Collections: []string{"posts"}}
	for _, rt := range new(Server).routes() {
		_, query, _ := strings.Cut(withGrants(rt.path, key), "?")
		_, err := parseParams(query, rt.params)
		p := api.ProblemOf(err)

		response := &proxy.Response{Status: p.Status, Header: http.Header{"Content-Type": {api.ProblemType}}, Body: encodeJSON(p)}
		if !rejectsGrants(response) {
			t.Errorf("%s %s: %v", rt.method, rt.path, err)
		}
	}
}
