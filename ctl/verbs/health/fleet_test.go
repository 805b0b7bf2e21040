package health

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

func TestIncomplete_LaterPages(t *testing.T) {
	for _, c := range []struct {
		value kit.Partial
		want  string
	}{
		{fleetAnswer{More: 1200}, "1,200 clusters are not shown; --limit shows more"},
		{clusterEvents{Next: "3"}, "there are older events; --after 3 shows them"},
		{clusterEvents{}, ""},
	} {
		if got := strings.Join(c.value.Incomplete(), "\n"); got != c.want {
			t.Errorf("%+v lacks %q, want %q", c.value, got, c.want)
		}
	}
}
