package status

import (
	"reflect"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

func TestLinks(t *testing.T) {
	t.Parallel()
	roster := membership.Roster{Members: []membership.Member{
		{ID: 2, Name: "b", Role: membership.RoleVoter}, {ID: 3, Name: "c", Role: membership.RoleVoter},
		{ID: 4, Name: "d", Role: membership.RoleVoter}, {ID: 5, Name: "learner", Role: membership.RoleLearner},
		{ID: 6, Name: "reader", Role: membership.RoleNonVoter}, {ID: 7, Name: "old-key", Role: membership.RoleNonVoter},
	}}
	to := func(id ident.MemberID, connected bool, silent, rtt time.Duration) peer.PeerStatus {
		return peer.PeerStatus{Peer: peer.Peer{ID: id}, Connected: connected, LastContact: testNow.Add(-silent), RTT: rtt}
	}
	peers := []peer.PeerStatus{
		to(2, true, time.Second, 41*time.Millisecond), to(3, false, time.Second, 0), to(4, true, linkLost, time.Millisecond),
		to(5, true, 0, time.Millisecond), to(9, true, 0, time.Millisecond), // which the roster does not have
		to(6, false, time.Minute, 0), {Peer: peer.Peer{ID: 7}, Failure: peer.FailureUnauthenticated},
	}
	want := []api.Link{{Peer: "b", Up: true, RTTMS: new(int64(41))}, {Peer: "c"}, {Peer: "d", RTTMS: new(int64(1))}}
	want = append(want, api.Link{Peer: "old-key", Failure: api.RowUnauthenticated})
	if got := links(peers, roster, testNow); !reflect.DeepEqual(got, want) {
		t.Errorf("links %+v, want %+v", got, want)
	}
}

// A voter counts as up if it is the leader or responds to it. Learners do not count. A follower knows of no other.
func TestSpareVoters(t *testing.T) {
	t.Parallel()
	conf := func(voters ...uint64) *pb.ConfState { return &pb.ConfState{Voters: voters, Learners: []uint64{9}} }
	for _, c := range []struct {
		name    string
		conf    *pb.ConfState
		respond []ident.MemberID
		want    int
	}{
		{"alone", conf(1), nil, 0},
		{"all of three", conf(1, 2, 3), []ident.MemberID{2, 3}, 1},
		{"two of three and a learner", conf(1, 2, 3), []ident.MemberID{2, 9}, 0},
		{"no majority, or a follower", conf(1, 2, 3), nil, 0},
		{"all of five", conf(1, 2, 3, 4, 5), []ident.MemberID{2, 3, 4, 5}, 2},
	} {
		progress := []consensus.Progress{{ID: 3}} // it was there once
		for _, id := range c.respond {
			progress = append(progress, consensus.Progress{ID: id, Active: true})
		}
		if got := spareVoters(1, progress, judgedBy(c.conf, nil)); got != c.want {
			t.Errorf("%s: %d can fail, want %d", c.name, got, c.want)
		}
	}
}

// If a member does not respond, its row has what the leader knows about its log.
func TestAggregate_AckedIndex(t *testing.T) {
	t.Parallel()
	rows := []Report{says("1", "a", "1", 7, 125, 0), says("2", "b", "1", 7, 125, time.Second), silent("3", "c", "timeout")}
	rows[0].Local.Groups[0].AckedIndex = map[string]uint64{"2": 125, "3": 90}
	rows[1].Local.Groups[0].AckedIndex = map[string]uint64{"3": 7} // of a time when it led
	regions := aggregate("b", rows, testNow).Regions
	if regions[0].AckedIndex != nil || *regions[1].AckedIndex != 125 || *regions[2].AckedIndex != 90 {
		t.Errorf("acked: %v %v %v, want none, 125, 90", regions[0].AckedIndex, regions[1].AckedIndex, regions[2].AckedIndex)
	}
}
