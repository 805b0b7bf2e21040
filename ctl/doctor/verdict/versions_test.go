package verdict_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestNext_MixedVersions(t *testing.T) {
	t.Parallel()
	const before080 = ident.Required &^ ident.CapBrowsing

	// isolateC returns the view of a leader that runs 0.7.0, and that has no connection to c.
	isolateC := func(supported ident.Capabilities) func(*api.Status) {
		return func(s *api.Status) {
			scenes.Row(s, "a").Capabilities = before080.Names()
			scenes.Row(s, "b").Capabilities = before080.Names()
			scenes.Row(s, "c").Capabilities = supported.Names()
			scenes.Because(s, api.HealthDegraded, api.ReasonLinkDown, "c", "")
		}
	}
	lose := func(causes map[string]string) func(*api.Status) {
		return func(s *api.Status) {
			scenes.Row(s, "b").Capabilities = ident.Supported.Names()
			for name, cause := range causes {
				scenes.Lose(s, name, cause, 0)
			}
		}
	}

	for name, c := range map[string]struct {
		change        func(*api.Status)
		code, members string
	}{
		"one upgraded, seen from an old member":   {isolateC(ident.Supported), "skipped_release", "c"},
		"one upgraded, seen from itself":          {lose(map[string]string{"a": api.RowTooOld, "c": api.RowTooOld}), "skipped_release", "b"},
		"two upgraded":                            {lose(map[string]string{"c": api.RowTooOld}), "too_old", "c"},
		"only the member that is down is started": {lose(map[string]string{"a": "refused", "c": api.RowTooOld}), "down", "a"},
		"0.8.0 can run beside 0.7.0":              {isolateC(ident.Required), "cut_off", "c"},
	} {
		s := scenes.Status([]string{"a", "b", "c"}, 20)
		c.change(&s)

		next := verdict.OfStatus(s).Next
		if next.Code != c.code || strings.Join(next.Members, " ") != c.members {
			t.Errorf("%s: got %s for %v, want %s for %s", name, next.Code, next.Members, c.code, c.members)
		}
	}
}
