package status

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// randomReports returns the reports of a cluster in which anything may be wrong at once.
func randomReports(rng *rand.Rand) []Report {
	n := 1 + rng.IntN(7)
	name := func(i int) string { return fmt.Sprint("m", i) }
	leader := ""
	if rng.IntN(3) > 0 {
		leader = fmt.Sprint(1 + rng.IntN(n))
	}
	var rows []Report
	for i := 1; i <= n; i++ {
		r := says(fmt.Sprint(i), name(i), leader, 7, 9, 0)
		g := &r.Local.Groups[0]
		switch rng.IntN(16) {
		case 0, 1:
			r = silent(fmt.Sprint(i), name(i), "refused")
		case 2:
			r = says(fmt.Sprint(i), name(i), "", 7, 9, time.Minute)
		case 3:
			g.State, g.Leader, g.Quarantine = stateClosed, nil, &api.Quarantine{Cause: "log_corrupt"}
		case 4:
			g.Quarantine = &api.Quarantine{Cause: "divergent", Votes: true}
		case 5:
			g.State, g.Leader, g.ReseedRequired = stateClosed, nil, true
		case 6:
			r.Local.Groups = nil
		case 7:
			r.Local.Outbox.Error = new("disk failed")
		case 8, 9:
			for peer := 1; peer <= n; peer++ {
				if peer != i && rng.IntN(4) > 0 {
					r.Local.Faults = append(r.Local.Faults, api.Fault{ID: "f-1", Member: name(i), Peer: name(peer), Effect: api.FaultDrop})
				}
			}
		}
		if i > 1 && fmt.Sprint(i) != leader && rng.IntN(8) == 0 {
			r.Member.Role = api.RoleLearner
		}
		rows = append(rows, r)
	}
	return rows
}

// The console draws exactly the voters that the status has counted, and its sentence agrees with the health level.
func TestAggregate_TheConsoleShowsTheSame(t *testing.T) {
	testenv.Slow(t)
	for seed := range uint64(5000) {
		rows := randomReports(rand.New(rand.NewPCG(seed, 0)))
		st, v := aggregate("m1", rows, testNow), newView(rows)
		if !v.initialized {
			continue
		}
		v.assess("m1")
		name := v.pivot(v.picture(st.Regions))
		pivot := slices.IndexFunc(rows, func(r Report) bool { return r.Member.Name == name })
		var counted, drawn []string
		for i := range rows {
			r := &rows[i]
			if r.Member.Role == api.RoleVoter && pivot >= 0 && v.takesPart(r) && !v.links.Apart(r.Member.Name, name) {
				counted = append(counted, r.Member.Name)
			}
		}
		state := viewmodel.State{}.Add(viewmodel.Sample{At: testNow, Status: &st})
		s := viewmodel.Build(state, viewmodel.Choices{}, viewmodel.Setting{Now: testNow, Interval: time.Second})
		for _, cell := range s.Quorum.Cells {
			row := s.Members[slices.IndexFunc(s.Members, func(m viewmodel.Member) bool { return m.Name == cell.Name })]
			if cell.Mark == viewmodel.MarkUp {
				drawn = append(drawn, cell.Name)
			} else if row.Now == "" {
				t.Fatalf("seed %d: %s does not count, and its row gives no reason", seed, cell.Name)
			}
		}

		// The bar puts the voters first that the cluster cannot spare.
		slices.Sort(drawn)
		if !slices.Equal(drawn, counted) || s.Quorum.Up != fmt.Sprint(len(drawn)) || len(s.Quorum.Cells) != st.Quorum.Voters {
			t.Fatalf("seed %d: the picture has %v of %d, the text %s; the status counts %v", seed, drawn, len(s.Quorum.Cells), s.Quorum.Up, counted)
		}
		sentence := strings.Join(s.Headline, " ")
		if strings.Contains(sentence, "All is well") && (st.Health.Level != api.HealthOK || len(drawn) < st.Quorum.Voters) ||
			len(drawn) < st.Quorum.Needed && !strings.Contains(sentence, "Writes have stopped") ||
			strings.Contains(sentence, "can fail") && (st.Quorum.Spare == 0 || st.Health.Level == api.HealthCritical) {
			t.Fatalf("seed %d: %q stands beside %+v and %+v", seed, sentence, st.Quorum, st.Health)
		}
		for i, peer := range s.Links.Peers {
			if s.Links.Rows[i].Name != peer {
				t.Fatalf("seed %d: row %d of the matrix is %s, and column %d is %s", seed, i, s.Links.Rows[i].Name, i, peer)
			}
		}
	}
}

// The last gossip of a member outlives it by seconds, so two members that die together must not vouch for each other.
func TestAggregate_GossipCountsOnlyFromAMemberThatRuns(t *testing.T) {
	t.Parallel()
	for _, bRuns := range []bool{true, false} {
		a, b, c := says("1", "a", "1", 7, 125, 0), silent("2", "b", "timeout"), silent("3", "c", "timeout")
		a.Local.HeardMS = map[string]int64{"2": 10, "3": 10}
		a.Local.Links = []api.Link{{Peer: "b", Up: bRuns}, {Peer: "c"}}
		b.Gossip = &api.Measurements{Links: map[string]api.LinkMeasurements{"1": {}, "3": {}}}
		c.Gossip = &api.Measurements{Links: map[string]api.LinkMeasurements{"1": {}, "2": {}}}

		s := aggregate("a", []Report{a, b, c}, testNow)
		if row := s.Regions[2]; row.Heard != bRuns {
			t.Errorf("b runs: %t, and %s is heard: %t", bRuns, row.Name, row.Heard)
		}
	}
}
