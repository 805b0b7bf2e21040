package progress

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func usually(ms float64) api.Timing { return api.Timing{UsualMS: ms, HighMS: ms, LeastMS: ms} }

func often(ms float64) api.Timing { return api.Timing{UsualMS: ms, HighMS: ms, LeastMS: 2} }

func waits(ms float64) api.Timing { return api.Timing{UsualMS: 2, HighMS: 2, WaitingMS: ms} }

// site is a cluster whose first member leads. The id of a member is its position.
type site []Member

func healthy(voters int) site {
	s := make(site, voters)
	for i := range s {
		measured := &api.Measurements{Sync: usually(2), Apply: usually(1), Tick: usually(1), RoundTripMS: 1, Acks: map[string]api.Timing{}}
		s[i] = Member{ID: strconv.Itoa(i), Voter: true, Leader: i == 0, Measured: measured}
		if i > 0 {
			measured.Forward = usually(1)
			s.ack(i, usually(3))
		}
	}
	return s
}

func (s site) ack(i int, t api.Timing) { s[0].Measured.Acks[s[i].ID] = t }

// disk sets the syncs of members, which their acknowledgements wait for.
func (s site) disk(t api.Timing, members ...int) {
	for _, i := range members {
		s[i].Measured.Sync = t
		s.ack(i, t)
	}
}

// link sets what passes between followers and the leader.
func (s site) link(t api.Timing, followers ...int) {
	for _, i := range followers {
		s[i].Measured.Forward = t
		s.ack(i, t)
	}
}

// summary has a word for each member, such as "slow/sync". It ends with "-late" without InTime, and "-out" without Serves.
func summary(all []api.MemberProgress) string {
	words := make([]string, len(all))
	for i, p := range all {
		words[i] = strings.TrimSuffix(p.Condition+"/"+p.Stage, "/")
		if !p.InTime {
			words[i] += "-late"
		}
		if !p.Serves {
			words[i] += "-out"
		}
	}
	return strings.Join(words, " ")
}

func TestJudge(t *testing.T) {
	for name, c := range map[string]struct {
		voters int
		harm   func(site)
		want   string
	}{
		"nothing":                       {3, func(site) {}, "well well well"},
		"a slow disk of the leader":     {3, func(s site) { s.disk(usually(800), 0) }, "slow/sync well well"},
		"a very slow disk":              {3, func(s site) { s.disk(usually(1500), 2) }, "well well slow/sync-late"},
		"a disk below the floor":        {3, func(s site) { s.disk(usually(100), 0) }, "well well well"},
		"equally slow disks":            {3, func(s site) { s.disk(usually(800), 0, 1, 2) }, "well well well"},
		"slow disks of a majority":      {3, func(s site) { s.disk(usually(800), 0, 1) }, "well well well"},
		"slow disks of the followers":   {3, func(s site) { s.disk(usually(1500), 1, 2) }, "well well-late well-late"},
		"two slow disks of five":        {5, func(s site) { s.disk(usually(800), 0, 4) }, "slow/sync well well well slow/sync"},
		"a slow disk of the only voter": {1, func(s site) { s.disk(usually(800), 0) }, "well"},
		"equally slow disks and a dead member": {3, func(s site) {
			s.disk(usually(800), 0, 1)
			s[2].Silent = true
		}, "well well stuck/replicate-late-out"},
		"a common delay that one has noticed first": {3, func(s site) {
			s.disk(api.Timing{UsualMS: 2, HighMS: 800}, 1, 2)
			s.disk(usually(800), 0)
		}, "well well well"},
		"a slow disk whose acknowledgements queue up": {3, func(s site) {
			s.disk(usually(3000), 1)
			s.ack(1, waits(6000))
		}, "well slow/sync-late well"},
		"equally slow disks whose acknowledgements queue up": {3, func(s site) {
			s.disk(usually(2500), 0, 1, 2)
			s.ack(2, waits(5200))
		}, "well-late well-late well-late"},
		"a link just below the limit": {3, func(s site) { s.link(often(140), 1) }, "well well well"},
		"a slow link that dips just below the limit": {3, func(s site) {
			s.link(often(140), 1)
			s[1].Measured.Slow = true
		}, "well slow/replicate well"},
		"a slow link that has recovered": {3, func(s site) {
			s.link(often(90), 1)
			s[1].Measured.Slow = true
		}, "well well well"},
		"a slow link that dips just below what the other follower allows": {3, func(s site) {
			s.link(often(380), 1)
			s.link(often(100), 2)
			s[1].Measured.Slow = true
		}, "well slow/replicate well"},
		"a slow link that has recovered beside a late one": {3, func(s site) {
			s.link(often(250), 1)
			s.link(often(100), 2)
			s[1].Measured.Slow = true
		}, "well well well"},
		"a hanging disk": {3, func(s site) { s.disk(waits(5000), 1) }, "well stuck/sync-late-out well"},
		"a busy disk":    {3, func(s site) { s.disk(waits(4000), 1) }, "well well well"},
		"overloaded disks everywhere": {3, func(s site) {
			s.disk(waits(9000), 0, 1, 2)
			for _, m := range s {
				m.Measured.BytesPerSecond = 1 << 20
			}
		}, "stuck/sync-late stuck/sync-late stuck/sync-late"},
		"a first write that waits everywhere": {3, func(s site) { s.disk(waits(9000), 0, 1, 2) }, "stuck/sync-late stuck/sync-late stuck/sync-late"},
		"hanging disks everywhere":            {3, func(s site) { s.disk(waits(13000), 0, 1, 2) }, "stuck/sync-late-out stuck/sync-late-out stuck/sync-late-out"},
		"hanging disks of the followers":      {3, func(s site) { s.disk(waits(13000), 1, 2) }, "well-out stuck/sync-late-out stuck/sync-late-out"},
		"a hanging leader that no member can replace": {2, func(s site) {
			s.disk(waits(13000), 0)
			s[1].Voter = false
		}, "stuck/sync-late-out well-out"},
		"a long queue of the only voter": {1, func(s site) {
			s[0].Measured.Apply, s[0].Measured.BytesPerSecond = waits(60000), 1<<20
		}, "stuck/apply-late"},
		"hanging reads of the only voter": {1, func(s site) { s[0].Measured.Apply = waits(13000) }, "stuck/apply-late-out"},
		"hanging reads":                   {3, func(s site) { s[0].Measured.Apply = waits(6000) }, "stuck/apply-late-out well well"},
		"a thin link of a follower":       {3, func(s site) { s.ack(2, waits(12000)) }, "well well stuck/replicate-late-out"},
		"a lossy link":                    {3, func(s site) { s.link(often(250), 2) }, "well well slow/replicate"},
		"a thin link of the leader":       {3, func(s site) { s.link(usually(2000), 1, 2) }, "slow/replicate-late well well"},
		"a lossy link of the leader":      {3, func(s site) { s.link(often(250), 1, 2) }, "slow/replicate well well"},
		"a follower on another continent": {3, func(s site) { s.link(usually(300), 2) }, "well well well"},
		"a leader on another continent":   {3, func(s site) { s.link(usually(300), 1, 2) }, "well well well"},
		"an import that fills equal links": {3, func(s site) {
			s.link(usually(900), 1, 2)
			s[0].Measured.BytesPerSecond = 5 << 20
		}, "well well well"},
		"an import through one follower": {3, func(s site) {
			s[2].Measured.Forward, s[2].Measured.BytesPerSecond = often(900), 2<<20
		}, "well well well"},
		"members that are far apart": {3, func(s site) {
			s.link(usually(700), 1, 2)
			s[1].Measured.RoundTripMS, s[2].Measured.RoundTripMS = 650, 650
		}, "well well well"},
		"a starved leader": {3, func(s site) {
			s[0].Measured.Tick = usually(600)
			s.link(usually(600), 1)
		}, "slow/replicate well well"},
		"a follower that cannot forward": {3, func(s site) { s[1].Measured.Forward = waits(5000) }, "well stuck/forward-out well"},
		"no follower can forward": {3, func(s site) {
			s[1].Measured.Forward, s[2].Measured.Forward = waits(6000), waits(5000)
		}, "stuck/forward well-out well-out"},
		"a leader that is too busy for anything": {3, func(s site) {
			s[0].Measured.Tick = waits(6000)
			s.link(waits(6000), 1, 2)
		}, "stuck/replicate-late well-out well-out"},
		"a crash loop": {3, func(s site) { s[1].Measured.Restarts = map[string]int{"2": 4} }, "well well well-late"},
		"an earlier version": {3, func(s site) {
			s.ack(2, waits(12000))
			s[2].Measured = nil
		}, "well well well"},
		"followers without replicas": {3, func(s site) {
			s.link(waits(6000), 1, 2)
			s[1].Measured.Closed, s[2].Measured.Closed = true, true
		}, "well well well"},
	} {
		s := healthy(c.voters)
		c.harm(s)
		if got := summary(Judge(s).Progress); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestJudge_LeaderReplicatesAsFastAsItsMajority(t *testing.T) {
	s := healthy(3)
	s.disk(api.Timing{WaitingMS: 20000}, 2)
	if got := Judge(s).Progress[0].Replicate; got.UsualMS != 3 || got.WaitingMS != 0 {
		t.Errorf("beside a follower whose disk hangs, the leader has %+v, want the times of the other one", got)
	}
}

func TestJudge_BlamesNoMemberOfEqualOnes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 500 {
		s := healthy(1 + r.IntN(7))
		disk, processor, distance := r.Float64()*2000, r.Float64()*500, r.Float64()*500
		about := func(ms float64) api.Timing { return usually(ms * (0.8 + 0.4*r.Float64())) }
		for i, m := range s {
			m.Measured.Sync, m.Measured.Tick, m.Measured.Apply = about(disk), about(processor), about(processor)
			m.Measured.RoundTripMS = distance
			if i > 0 && len(s) > 2 { // The only follower has no other one to be compared with.
				m.Measured.Forward = about(distance + processor)
				s.ack(i, about(distance+processor+disk))
			}
		}

		if got := summary(Judge(s).Progress); strings.Contains(got, "/") || strings.Contains(got, "-out") {
			t.Fatalf("syncs of %.0f ms, delays of %.0f ms and round trips of %.0f ms: %s", disk, processor, distance, got)
		}
	}
}

func TestJudge_LeavesAMemberThatServes(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 1))
	draw := func() api.Timing { return []api.Timing{usually(2), usually(2), usually(2000), waits(9000)}[r.IntN(4)] }
	for range 2000 {
		s := healthy(1 + r.IntN(5))
		for i, m := range s {
			m.Measured.Sync, m.Measured.Apply, m.Measured.Tick = draw(), draw(), draw()
			if i > 0 {
				m.Measured.Forward = draw()
				s.ack(i, draw())
			}
		}

		if got := summary(Judge(s).Progress); strings.Count(got, "-out") == len(s) {
			t.Fatal("no member serves:", got)
		}
	}
}

func ExampleJudge() {
	s := healthy(3)
	s.disk(usually(800), 0)
	leader := Judge(s).Progress[0]
	fmt.Println(leader.Condition, leader.Stage, leader.Of(leader.Stage).UsualMS)
	// Output: slow sync 800
}

func TestJudge_LeaderServesWhileItsFollowersOnlyStore(t *testing.T) {
	s := healthy(3)
	s[1].Measured.Apply = waits(3 * StuckMS)
	s[2].Measured.Apply = waits(3 * StuckMS)
	if got, want := summary(Judge(s).Progress), "well stuck/apply-late-out stuck/apply-late-out"; got != want {
		t.Errorf("the members are %q, want %q", got, want)
	}
}
