package repair

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

func TestIncomplete_SilentMembers(t *testing.T) {
	for _, c := range []struct {
		value kit.Partial
		want  string
	}{
		{quarantineAnswer{Members: []quarantineRow{{Name: "a", Reachable: true}, {Name: "b"}}}, "no response from b; its quarantine status is unknown"},
		{quarantineAnswer{Members: []quarantineRow{{Name: "a", Reachable: true}}}, ""},
	} {
		if got := strings.Join(c.value.Incomplete(), "\n"); got != c.want {
			t.Errorf("%+v lacks %q, want %q", c.value, got, c.want)
		}
	}
}
