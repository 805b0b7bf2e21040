package status

import (
	"strconv"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/consensus"
	"github.com/tidaldb/tidal/daemon/ident"
)

func TestAggregate_ReadsTheMeasureOfProgress(t *testing.T) {
	stuck := api.Timing{WaitingMS: 6000}
	thinLink := func(a, _ *Report) { a.Local.Measurements.Acks = map[string]api.Timing{"3": stuck} }
	for name, c := range map[string]struct {
		harm          func(leader, c *Report)
		up, spare     int
		reason, stage string
	}{
		"it is well":           {func(_, _ *Report) {}, 3, 1, "", ""},
		"its disk is slow":     {func(_, c *Report) { c.Local.Measurements.Sync.UsualMS = 400 }, 3, 1, api.ReasonSlow, api.StageSync},
		"its disk is too slow": {func(_, c *Report) { c.Local.Measurements.Sync.UsualMS = 1500 }, 3, 0, api.ReasonSlow, api.StageSync},
		"its disk hangs":       {func(_, c *Report) { c.Local.Measurements.Sync = stuck }, 2, 0, api.ReasonDiskHangs, api.StageSync},
		"its reads hang":       {func(_, c *Report) { c.Local.Measurements.Apply = stuck }, 3, 0, api.ReasonStuck, api.StageApply},
		"it cannot forward":    {func(_, c *Report) { c.Local.Measurements.Forward = stuck }, 3, 1, api.ReasonStuck, api.StageForward},
		"its link is thin":     {thinLink, 2, 0, api.ReasonStuck, api.StageReplicate},
		"it has just returned": {func(a, _ *Report) { a.Local.Measurements.Behind = []string{"3"} }, 3, 0, api.ReasonBehind, ""},
		"it catches up after a start": {func(a, c *Report) {
			thinLink(a, c)
			c.Local.Ready = false
		}, 2, 0, api.ReasonNotReady, api.StageReplicate},
		"it is cut off": {func(a, c *Report) {
			thinLink(a, c)
			c.Local.Links = []api.Link{{Peer: "a"}}
		}, 2, 0, api.ReasonPartitioned, ""},
	} {
		rows := []Report{says("1", "a", "1", 7, 9, 0), says("2", "b", "1", 7, 9, time.Second), says("3", "c", "1", 7, 9, time.Second)}
		for _, r := range rows {
			r.Local.Measurements = &api.Measurements{}
		}
		c.harm(&rows[0], &rows[2])
		s := aggregate("a", rows, testNow)

		var reason, stage string
		for _, r := range s.Health.Reasons {
			if r.Code != api.ReasonLinkDown {
				reason += r.Code + " " + r.Member
			}
		}
		if p := s.Regions[2].Progress; p != nil {
			stage = p.Stage
		}
		if c.reason != "" {
			c.reason += " c"
		}
		if s.Quorum.Up != c.up || s.Quorum.Spare != c.spare || reason != c.reason || stage != c.stage {
			t.Errorf("%s: %+v, %q at %q; want %d up, %d to spare, %q at %q", name, s.Quorum, reason, stage, c.up, c.spare, c.reason, c.stage)
		}
	}
}

func TestAggregate_CountsNoCopyOnALateMember(t *testing.T) {
	copies := []api.ShardCopy{{Member: "d", State: api.CopyReady}, {Member: "e", State: api.CopyReady}}
	var rows []Report
	for i, name := range []string{"a", "b", "c", "d", "e"} {
		r := says(strconv.Itoa(i+1), name, "1", 7, 9, 0)
		r.Local.Measurements = &api.Measurements{}
		r.Local.Placed, r.Local.ShardCopies, r.Local.Shards = 1, 2, []api.Shard{{Shard: 1, Copies: copies}}
		rows = append(rows, r)
	}
	if got := aggregate("a", rows, testNow).Quorum.Spare; got != 1 {
		t.Fatalf("with two copies, it can lose %d members, want 1", got)
	}

	rows[4].Local.Measurements.Apply.WaitingMS = 6000
	s := aggregate("a", rows, testNow)
	if fewest, limits := s.LimitingCopies(); s.Quorum.Spare != 0 || fewest != 1 || !limits {
		t.Errorf("with one copy on a stuck member, it can lose %d; %d copies limit that: %t", s.Quorum.Spare, fewest, limits)
	}
}

func TestAggregate_BlamesTheLeaderThatNoMemberReaches(t *testing.T) {
	rows := []Report{says("1", "a", "1", 7, 9, 0), says("2", "b", "1", 7, 9, time.Second), says("3", "c", "1", 7, 9, time.Second)}
	for _, r := range rows {
		r.Local.Measurements = &api.Measurements{Forward: api.Timing{WaitingMS: 6000}}
	}
	rows[0].Local = nil

	h := aggregate("b", rows, testNow).Health
	for _, r := range h.Reasons {
		if r.Member != "a" {
			t.Errorf("the reason %+v is not about the leader", r)
		}
	}
	if h.Level != api.HealthCritical {
		t.Errorf("the level is %s, although no write succeeds", h.Level)
	}
}

// judged is a judgement with one late member, and one pair that lacks a connection; 0: none.
type judged struct{ late, a, b ident.MemberID }

func (j judged) Late(id ident.MemberID) bool { return id == j.late }

func (j judged) Apart(a, b ident.MemberID) bool { return a == j.a && b == j.b || a == j.b && b == j.a }

func TestSpareVoters_ReadsTheMeasureOfProgress(t *testing.T) {
	conf := &pb.ConfState{Voters: []uint64{1, 2, 3}}
	followers := []consensus.Progress{{ID: 2, Active: true}, {ID: 3, Active: true}}
	for j, want := range map[judged]int{{}: 1, {late: 1}: 0, {late: 3}: 0, {a: 2, b: 3}: 0} {
		if got := spareVoters(conf, 1, followers, j); got != want {
			t.Errorf("%+v: %d voters are spare, want %d", j, got, want)
		}
	}
}
