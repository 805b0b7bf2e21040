package ops

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/server/status"
)

func TestSourceCheck(t *testing.T) {
	t.Parallel()
	cluster := func(leader *string) (reports []status.Report) {
		for _, name := range []string{"a", "b", "c"} {
			local := &api.LocalStatus{Groups: []api.GroupStatus{{Group: api.LogGroup, Term: 2, Leader: leader}}}
			reports = append(reports, status.Report{Member: api.Member{Name: name, ID: name}, Local: local})
		}
		return reports
	}

	for name, tc := range map[string]struct {
		leader *string
		from   string
		wantOK bool
		want   string
	}{
		"the leader is the default":     {new("c"), "", true, "c responds and has intact data"},
		"the leader is reseeded":        {new("a"), "", true, "b responds and has intact data"},
		"a chosen source":               {new("c"), "b", true, "b responds and has intact data"},
		"a chosen source is down":       {new("c"), "d", false, "d does not respond, or is quarantined"},
		"no leader":                     {nil, "", false, "a reseed needs a leader, and no member that responds has one"},
		"a chosen source and no leader": {nil, "b", false, "a reseed needs a leader, and no member that responds has one"},
	} {
		if got := sourceCheck(cluster(tc.leader), "a", tc.from); got.OK != tc.wantOK || got.Detail != tc.want {
			t.Errorf("%s: got %+v, want %q", name, got, tc.want)
		}
	}
}
