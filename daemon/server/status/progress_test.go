package status

import (
	"encoding/json"
	"strconv"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/progress"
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
		"it cannot forward": {func(_, c *Report) {
			c.Local.Measurements.Forward = stuck
			c.Local.Measurements.Links = map[string]api.LinkMeasurements{"1": {Forward: stuck}}
		}, 3, 1, api.ReasonStuck, api.StageForward},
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

// judgedBy returns the judgement of the leader 1. The members that measured lacks are well.
func judgedBy(conf *pb.ConfState, measured map[ident.MemberID]api.Measurements) *progress.Judgement {
	var roster membership.Roster
	for _, id := range conf.GetVoters() {
		roster.Members = append(roster.Members, membership.Member{ID: ident.MemberID(id), Role: membership.RoleVoter})
	}
	for _, id := range conf.GetLearners() {
		roster.Members = append(roster.Members, membership.Member{ID: ident.MemberID(id), Role: membership.RoleLearner})
	}

	monitor := progress.NewMonitor(progress.Options{
		Self: func() ident.MemberID { return 1 }, Roster: func() membership.Roster { return roster },
		Replica: func() (api.Measurements, ident.MemberID) { return measured[1], 1 },
	})
	for _, m := range roster.Members[1:] {
		report, _ := json.Marshal(measured[m.ID]) // All its numbers are finite.
		monitor.Reported(m.ID, report, 0)
	}
	return monitor.Judge()
}

func TestSpareVoters_ReadsTheMeasureOfProgress(t *testing.T) {
	conf := &pb.ConfState{Voters: []uint64{1, 2, 3}}
	followers := []consensus.Progress{{ID: 2, Active: true}, {ID: 3, Active: true}}
	late := api.Measurements{Sync: api.Timing{UsualMS: 1500}}
	quarantined := api.Measurements{Quarantined: true}
	for name, c := range map[string]struct {
		measured map[ident.MemberID]api.Measurements
		want     int
	}{
		"all are well":                    {nil, 1},
		"the leader is late":              {map[ident.MemberID]api.Measurements{1: late}, 0},
		"a follower is late":              {map[ident.MemberID]api.Measurements{3: late}, 0},
		"a follower is quarantined":       {map[ident.MemberID]api.Measurements{2: quarantined}, 1},
		"both followers are quarantined":  {map[ident.MemberID]api.Measurements{2: quarantined, 3: quarantined}, 0},
		"the followers are apart":         {map[ident.MemberID]api.Measurements{2: {Unheard: []string{"3"}}}, 0},
		"the link of the followers flaps": {map[ident.MemberID]api.Measurements{2: {Links: map[string]api.LinkMeasurements{"3": {Failures: 4}}}}, 0},
	} {
		if got := spareVoters(1, followers, judgedBy(conf, c.measured)); got != c.want {
			t.Errorf("%s: %d voters are spare, want %d", name, got, c.want)
		}
	}
}
