package client

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

func TestCanProbe_SparesOlderMembers(t *testing.T) {
	current := ident.Supported.Names()
	older := ident.Required.Names()

	for old, want := range map[string]bool{"observer": false, "leader": false, "other": true, "": true} {
		s := api.Status{Observer: "observer"}
		for _, name := range []string{"observer", "leader", "other"} {
			r := api.Region{Name: name, IsLeader: name == "leader", Capabilities: current}
			if name == old {
				r.Capabilities = older
			}
			s.Regions = append(s.Regions, r)
		}

		if got := canProbe(s); got != want {
			t.Errorf("with an old %q: got %t, want %t", old, got, want)
		}
	}
}
