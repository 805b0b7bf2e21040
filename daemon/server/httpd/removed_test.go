package httpd_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// A removed member describes itself, and leaves the description of the cluster to its members, which it names.
func TestRemovedMember_DoesNotDescribeTheCluster(t *testing.T) {
	nodes := start(t, options{}, "a", "b", "c")
	removed := nodes[2]
	removed.member.Leave()
	for _, path := range []string{"/cluster/status", "/cluster/members", "/cluster/why/a", "/cluster/faults", "/cluster/vitals"} {
		p := wantProblem(t, removed.get(path), api.CodeNotReady)
		if !strings.Contains(p.Detail, "removed") || !strings.Contains(p.Detail, "a at "+nodes[0].addr) || strings.Contains(p.Detail, "c at ") {
			t.Errorf("%s: %q, want that it was removed, and where a and b are", path, p.Detail)
		}
	}
	wantProblem(t, removed.do("POST", "/cluster/heal", `{}`), api.CodeNotReady)
	if s := decode[api.LocalStatus](t, removed.get("/cluster/status/local")); s.Phase != "removed" {
		t.Errorf("it says of itself that it is %s", s.Phase)
	}
}
