package verbs_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// before080 are the capabilities of a release that this version refuses.
const before080 = ident.Required &^ ident.CapBrowsing

// statusWith returns the status of the members a, b and c, which support these capabilities. The leader is a, and the
// responding member is b.
func statusWith(supported ...ident.Capabilities) api.Status {
	status := scenes.Status([]string{"a", "b", "c"}, 0)
	for i, capabilities := range supported {
		status.Regions[i].Capabilities = capabilities.Names()
	}
	return status
}

// withOutdated serves a cluster in which the named member runs 0.7.0, and the others run 0.8.0.
func withOutdated(t *testing.T, outdated string) string {
	t.Helper()
	status := statusWith(ident.Required, ident.Required, ident.Required)
	scenes.Row(&status, outdated).Capabilities = before080.Names()
	return serveRelease(t, status, api.LocalStatus{})
}

// serveRelease serves only the routes that describe the members. local is the local status of b.
func serveRelease(t *testing.T, status api.Status, local api.LocalStatus) string {
	t.Helper()
	local.Name = "b"
	local.Capabilities = scenes.Row(&status, "b").Capabilities

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/cluster/status":
			reply(w, http.StatusOK, status)
		case "/cluster/status/local":
			reply(w, http.StatusOK, local)
		case "/cluster/members":
			reply(w, http.StatusOK, api.Members{})
		case "/cluster/why/c":
			reply(w, http.StatusOK, api.Why{Member: "c"})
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
		{"b", "members list", exitcode.Refused, true},
		{"b", "members show c", exitcode.Refused, true},
		{"b", "why c", exitcode.Refused, true},
		{"b", "feeds list", exitcode.Refused, true},
		{"b", "export -", exitcode.Refused, true},
		{"a", "members remove c --confirm c", exitcode.Refused, true},
		{"b", "status", exitcode.OK, true},
		{"b", "version", exitcode.OK, false},
		{"a", "wait --for=leader", exitcode.OK, false},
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

func TestRelease_RefusalOffersARollingUpgrade(t *testing.T) {
	t.Parallel()
	_, _, errs := run(t, []string{withOutdated(t, "a")}, "rolling", "restart", "--yes", "--exec", "true")
	if !strings.Contains(errs, "upgrade to 0.8.0 first") {
		t.Error(errs)
	}
}

func TestRelease_NamesTheMemberThatSkippedOne(t *testing.T) {
	t.Parallel()
	url := serveRelease(t, statusWith(before080, before080, ident.Supported), api.LocalStatus{})
	for _, command := range []string{"status", "doctor", "why c", "top --once"} {
		_, out, errs := run(t, []string{url}, strings.Fields(command)...)
		if text := out + errs; !strings.Contains(text, "c skipped 0.8.0") || !strings.Contains(text, "stop all members") {
			t.Errorf("%s:\n%s", command, text)
		}
	}
}

func TestRelease_UnfinalizedUpgrade(t *testing.T) {
	t.Parallel()
	const cure, wait = "never finalized. Restart c with 0.8.0", "c is catching up"
	unfinalized := &api.Upgrade{Active: (ident.Baseline & before080).Names()}
	finalized := &api.Upgrade{Active: ident.Baseline.Names()}

	for name, c := range map[string]struct {
		leader ident.Capabilities
		local  api.LocalStatus
		want   string
	}{
		"never finalized":                 {ident.Required | ident.CapHold, api.LocalStatus{Upgrade: unfinalized}, cure},
		"the variable has been removed":   {ident.Required, api.LocalStatus{Upgrade: unfinalized}, cure},
		"finalized, with the variable":    {ident.Required | ident.CapHold, api.LocalStatus{Upgrade: finalized}, wait},
		"an upgraded leader finalizes it": {ident.Supported, api.LocalStatus{Upgrade: unfinalized}, wait},
		"the responding member is behind": {ident.Required, api.LocalStatus{Upgrade: unfinalized, CatchUp: &api.CatchUp{}}, wait},
	} {
		status := statusWith(c.leader, ident.Required, ident.Supported)
		scenes.Row(&status, "c").Ready = new(false)
		scenes.Because(&status, api.HealthDegraded, api.ReasonNotReady, "c", "")
		url := serveRelease(t, status, c.local)

		for _, command := range []string{"status", "why c"} {
			if _, out, errs := run(t, []string{url}, strings.Fields(command)...); !strings.Contains(out, c.want) {
				t.Errorf("%s: %s lacks %q:\n%s%s", name, command, c.want, out, errs)
			}
		}
	}
}
