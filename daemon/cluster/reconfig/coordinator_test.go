package reconfig

import (
	"context"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/progress"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

func TestConfirmed_DoesNotCountOnAStuckVoter(t *testing.T) {
	v := membership.View{Self: 1, Seen: map[ident.MemberID]membership.Seen{2: {Active: true}, 3: {Active: true}}}
	for id := range ident.MemberID(3) {
		v.Roster.Members = append(v.Roster.Members, membership.Member{ID: id + 1, Role: membership.RoleVoter})
	}

	monitor := progress.NewMonitor(progress.Options{
		Self: func() ident.MemberID { return 1 }, Roster: func() membership.Roster { return v.Roster },
		Replica: func() (api.Measurements, ident.MemberID) { return api.Measurements{}, 1 },
	})
	monitor.Reported(2, []byte(`{}`), 0)
	monitor.Reported(3, []byte(`{"sync": {"waiting_ms": 9000}}`), 0)

	c := &Coordinator{opts: Options{
		Monitor: monitor, DiskFull: func() bool { return false },
		Probe: func(context.Context, membership.Roster, []ident.MemberID) map[ident.MemberID]peer.ProbeReply {
			return map[ident.MemberID]peer.ProbeReply{2: {Leader: 1}, 3: {Leader: 1}}
		},
	}}
	if seen := c.confirmed(v).Seen; seen[2].Impaired || !seen[3].Impaired {
		t.Errorf("the voter that is well is %+v, and the one whose disk hangs %+v", seen[2], seen[3])
	}
}
