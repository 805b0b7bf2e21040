package verbs_test

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// withOutdated serves a cluster in which the named member runs 0.7.0. The leader is a, and the responding member is b.
// It knows only the status routes.
func withOutdated(t *testing.T, outdated string) string {
	t.Helper()
	current := ident.Supported.Names()
	status := scenes.Status([]string{"a", "b", "c"}, 0)
	for i := range status.Regions {
		status.Regions[i].Capabilities = current
	}
	scenes.Row(&status, outdated).Capabilities = current[:slices.Index(current, "ranking")+1]

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/cluster/status":
			reply(w, http.StatusOK, status)
		case "/cluster/status/local":
			reply(w, http.StatusOK, api.LocalStatus{Name: "b", Capabilities: scenes.Row(&status, "b").Capabilities})
		default:
			reply(w, http.StatusNotFound, api.NewProblem(api.CodeNoRoute, "there is no route"))
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestRelease_IsChecked(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		outdated, command string
		exit              int
		isReported        bool
	}{
		{"b", "doctor", exitcode.Refused, true},
		{"b", "feeds list", exitcode.Refused, true},
		{"b", "export -", exitcode.Refused, true},
		{"a", "members remove c --confirm c", exitcode.Refused, true},
		{"b", "status", exitcode.OK, true},
		{"b", "version", exitcode.OK, false},
		{"c", "wait --for=leader", exitcode.OK, false},
		{"c", "feeds list", exitcode.NotFound, false},
	} {
		exit, out, errs := run(t, []string{withOutdated(t, c.outdated)}, strings.Fields(c.command)...)
		isReported := strings.Contains(errs, c.outdated+" runs a release of tidald older than 0.8.0")
		if exit != c.exit || isReported != c.isReported {
			t.Errorf("%+v: exit %d:\n%s%s", c, exit, out, errs)
		}
	}
}
