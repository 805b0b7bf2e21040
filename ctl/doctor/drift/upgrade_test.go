package drift

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

func TestUpgradeObstacle(t *testing.T) {
	t.Parallel()
	member := func(version string, c ident.Capabilities) api.Region {
		return api.Region{Name: "db1", Reachable: true, Version: &version, Capabilities: c.Names()}
	}
	const heldBefore = ident.Baseline &^ ident.CapDrains
	refused := api.Region{Name: "db1", Error: &api.RowError{Code: api.RowTooOld, Detail: "db1 runs 0.6.0"}}

	for _, tc := range []struct {
		name   string
		member api.Region
		active ident.Capabilities
		want   string
	}{
		{"the last release, finalized", member("0.8.0", ident.Required|ident.CapHold), ident.Baseline, ""},
		{"the last release, still held", member("0.8.0", ident.Required|ident.CapHold), heldBefore, "tidalctl upgrade finalize"},
		{"this version, about to activate", member("dev", ident.Supported), heldBefore, ""},
		{"an older release", member("0.7.0", ident.Required&^ident.CapDrains), heldBefore, "db1 runs 0.7.0"},
		{"an older release that the observer refuses", refused, ident.Baseline, "db1 runs 0.6.0"},
		{"a member that is down", api.Region{Name: "db1"}, ident.Baseline, ""},
	} {
		got := UpgradeObstacle(api.Status{Regions: []api.Region{tc.member}}, &api.Upgrade{Active: tc.active.Names()})
		if (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}
