package lifecycle

import (
	"context"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// threeAndANonVoter is a cluster that member 1 leads, and whose non-voter, member 4, holds shards.
type threeAndANonVoter struct {
	noOthers
	reseeding ident.MemberID
}

func (threeAndANonVoter) Roster() membership.Roster {
	return membership.Roster{Version: 1, NextID: 5, Members: []membership.Member{
		{ID: 1, GRPCAddr: "a:1", Role: membership.RoleVoter},
		{ID: 2, GRPCAddr: "b:1", Role: membership.RoleVoter},
		{ID: 3, GRPCAddr: "c:1", Role: membership.RoleVoter},
		{ID: 4, GRPCAddr: "d:1", Role: membership.RoleNonVoter, HoldShards: true},
	}}
}

func (c threeAndANonVoter) Probe(_ context.Context, addr string) (peer.ProbeReply, error) {
	id := ident.MemberID(addr[0] - 'a' + 1)
	return peer.ProbeReply{ID: id, Leader: 1, Reseeds: id == c.reseeding}, nil
}

// oneShard is a shard that has a copy on each of the holders.
type oneShard struct {
	Copies
	holders []ident.MemberID
}

func (s oneShard) Covered(sound map[ident.MemberID]bool, _ uint64) bool {
	for _, id := range s.holders {
		if sound[id] {
			return true
		}
	}
	return false
}

// A member with a full disk heals only by giving up its data, so a refusal without cause keeps that member down for good.
func TestDispensable_CountsANonVoterForShardsButNotForTheMajority(t *testing.T) {
	t.Parallel()
	const asker, otherVoter, nonVoter = 2, 3, 4

	var now replica.Status
	now.Conf = &pb.ConfState{Voters: []uint64{1, asker, otherVoter}, Learners: []uint64{nonVoter}}
	now.Progress = []consensus.Progress{{ID: asker, Active: true}, {ID: otherVoter, Active: true}, {ID: nonVoter, Active: true}}
	l := newLone(t)

	for _, tc := range []struct {
		name      string
		holders   []ident.MemberID
		reseeding ident.MemberID
		want      bool
	}{
		{"the other copy is on a voter", []ident.MemberID{asker, otherVoter}, 0, true},
		{"the other copy is on the non-voter", []ident.MemberID{asker, nonVoter}, 0, true},
		{"the non-voter with the other copy reseeds", []ident.MemberID{asker, nonVoter}, nonVoter, false},
		{"the other voter reseeds", []ident.MemberID{asker, nonVoter}, otherVoter, false},
		{"there is no other copy", []ident.MemberID{asker}, 0, false},
	} {
		opts := &Options{Self: 1, Cluster: threeAndANonVoter{reseeding: tc.reseeding}, Copies: oneShard{holders: tc.holders}}
		s := supplier{opts: opts, current: l.supplier.current}
		if got := s.dispensable(t.Context(), now, asker); got != tc.want {
			t.Errorf("%s: the state is dispensable: %t, want %t", tc.name, got, tc.want)
		}
	}
}
