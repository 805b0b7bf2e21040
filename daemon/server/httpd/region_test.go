package httpd_test

import (
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/server/ops/opstest"
)

func TestHeal_RegionEndsOnlyItsPartitions(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{drills: true}, "a", "b", "c")
	a := nodes[0]
	for _, body := range []string{
		`{"region":"b","duration_ms":30000,"operation_id":"b-alone"}`,
		`{"region":"b","direction":"in","delay_ms":1,"duration_ms":30000,"operation_id":"b-slow"}`, // a and c apply these faults
		`{"region":"c","duration_ms":30000,"operation_id":"c-alone"}`,
	} {
		if g := a.do("POST", "/cluster/partition", body); !decode[api.Partitioned](t, g).OK {
			t.Fatalf("partition %s = %d %s", body, g.status, g.body)
		}
	}
	ids := func(faults []api.Fault) (all []string) {
		for _, f := range faults {
			all = append(all, f.ID)
		}
		slices.Sort(all)
		return slices.Compact(all)
	}
	wantProblem(t, a.do("POST", "/cluster/heal", `{"region":"nowhere"}`), api.CodeNotFound)
	wantProblem(t, a.forwarded("POST", "/cluster/heal", `{"region":"b"}`), api.CodeBadRequest)
	all := []string{"b-alone", "b-slow", "c-alone"}
	for _, step := range []struct {
		body         string
		healed, left []string
	}{
		{`{"region":"a","id":"c-alone"}`, nil, all},
		{`{"region":"b","dry_run":true}`, all[:2], all},
		{`{"region":"b"}`, all[:2], all[2:]},
		{`{"region":"b"}`, nil, all[2:]},
		{`{"region":"c"}`, all[2:], nil},
	} {
		h := decode[api.Healed](t, a.do("POST", "/cluster/heal", step.body))
		left := ids(decode[api.Faults](t, a.get("/cluster/faults")).Faults)
		if !h.OK || !slices.Equal(ids(h.Healed), step.healed) || !slices.Equal(left, step.left) {
			t.Errorf("heal %s = %+v and leaves %q; want %q healed and %q left", step.body, h, left, step.healed, step.left)
		}
	}
}

func TestRemove_AcceptsRegionForName(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{}, "a", "b", "c")
	nodes[0].member.OnMembership(opstest.Membership{Remove: func(name string, _ reconfig.RemoveOptions) (reconfig.Change, error) {
		if name != "b" {
			t.Errorf("the leader removes %q, want b", name)
		}
		return reconfig.Change{Member: membership.Member{ID: 2, Name: name}, Index: 7, Settled: true}, nil
	}})
	for _, n := range nodes {
		for _, body := range []string{`{"region":"b"}`, `{"region":"b","name":"b"}`} {
			if g := n.do("POST", "/cluster/members/remove", body); !decode[api.MemberChanged](t, g).Settled {
				t.Errorf("remove %s = %d %s", body, g.status, g.body)
			}
		}
	}
	if p := wantProblem(t, nodes[1].do("POST", "/cluster/members/remove", `{"region":"c","name":"b"}`), api.CodeBadRequest); p.Field != "region" {
		t.Errorf("two different names: %+v", p)
	}
}
