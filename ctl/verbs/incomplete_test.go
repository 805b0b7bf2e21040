package verbs

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestMissingFrom_SilentMembersAndLaterPages(t *testing.T) {
	for _, c := range []struct {
		value any
		want  string
	}{
		{quarantineAnswer{Members: []quarantineRow{{Name: "a", Reachable: true}, {Name: "b"}}}, "no response from b; its quarantine is unknown"},
		{quarantineAnswer{Members: []quarantineRow{{Name: "a", Reachable: true}}}, ""},
		{api.FleetStatus{More: 1200}, "1,200 clusters are not shown; --limit shows more"},
		{api.ClusterHistory{Next: "3"}, "there are older events; --after 3 shows them"},
		{api.ClusterHistory{}, ""},
	} {
		if got := strings.Join(missingFrom(c.value), "\n"); got != c.want {
			t.Errorf("%+v lacks %q, want %q", c.value, got, c.want)
		}
	}
}
