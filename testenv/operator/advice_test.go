//go:build full || soak

package operator

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simnet"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// watchCatchUp checks the status every second until m has applied index. It also writes small entries, which
// outnumber the large ones that m applies.
func (s *slowSite) watchCatchUp(m *machine, index uint64) {
	began := time.Now()
	showedTimeLeft := false
	var predictions []time.Time // when the catch-up was expected to end

	caughtUp := within(3*time.Minute, time.Second, func() bool {
		s.request(http.MethodPost, s.url(s.leader)+"/items", []map[string]any{{"collection": "photos", "id": "small"}})
		_, dryRun := s.tidalctl("promote", m.name, "--dry-run")
		if strings.Contains(dryRun, "writes stop") && strings.Contains(dryRun, "is possible") {
			s.t.Errorf("the dry run contradicts itself:\n%s", dryRun)
		}

		status := s.status()
		i := slices.IndexFunc(status.Regions, func(r api.Region) bool { return r.Name == m.name })
		row := status.Regions[i]
		if row.AppliedEvents >= index && row.CatchUp == nil && row.Reseed == nil && status.Next == nil {
			return true
		}

		state := doctor.StateOf(row, status.Leader)
		note := viewmodel.Note(row)
		showedTimeLeft = showedTimeLeft || strings.HasSuffix(note, " left")

		if row.CatchUp.Gains() && row.CatchUp.ETAMS != nil {
			predictions = append(predictions, time.Now().Add(time.Duration(*row.CatchUp.ETAMS)*time.Millisecond))
		}

		if m.declared && row.CatchUp.Gains() && row.AppliedEvents+1 < index && status.Quorum.Up != 2 {
			s.t.Errorf("%d voters count as up, although %s cannot store new writes yet", status.Quorum.Up, m.name)
		}

		advice := "none"
		if next := status.Next; next != nil {
			advice = fmt.Sprint(next.Code, next.Members)
		}
		s.t.Logf("%.0f s: %s (%s), advice %s, reasons %v", time.Since(began).Seconds(), state, note, advice, status.Health.Reasons)

		finishes := row.AppliedEvents >= index && (advice == "none" || advice == "warming["+m.name+"]")
		steady := advice == "catching_up["+m.name+"]" || finishes
		looksSick := state == api.ConditionStuck || state == api.ConditionSlow || doctor.Conditions(&status.Status)[i] > doctor.Reseeding
		if !steady || looksSick || len(status.Blamed) > 0 {
			s.t.Errorf("want only the advice to wait; blamed: %v for %+v, catch-up: %+v", status.Blamed, status.BadLinks, row.CatchUp)
		}
		return false
	})

	if !caughtUp || !showedTimeLeft {
		s.t.Errorf("caught up: %t, showed the time left: %t", caughtUp, showedTimeLeft)
	}
	for _, predicted := range predictions {
		if miss := time.Until(predicted); miss.Abs() > 15*time.Second {
			s.t.Errorf("an estimate of the time left was off by %s", miss.Round(time.Second))
		}
	}
}

// longPartition is long enough for the members to drop their connections.
const longPartition = 30 * time.Second

// partitionBehind makes m miss an import and many small writes, and reconnects it over the slow link. It returns
// the import's last index.
func (s *slowSite) partitionBehind(m *machine, batches int, duration time.Duration) (index uint64) {
	s.throttle(m)
	s.isolate(m, true, true)
	index = s.load(batches)
	for range 100 {
		s.request(http.MethodPost, s.url(s.leader)+"/items", []map[string]any{{"collection": "photos", "id": "small"}})
	}
	pass(duration)

	s.trafficAtHeal = s.traffic(m)
	for _, other := range s.machines {
		s.setCut(other, m, false)
		s.setCut(m, other, false)
	}
	if !within(30*time.Second, 100*time.Millisecond, func() bool { return s.hearsLeader(m) }) {
		s.fail("%s did not reconnect", m.name)
	}
	return index
}

func (s *slowSite) hearsLeader(m *machine) bool {
	age := s.replica(m).LeaderAgeMS
	return age != nil && *age < 1000
}

func TestAdvice_PromoteRefusesAMemberThatHasJustReconnected(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		s := newSlowSite(t, simnet.Link{BytesPerSecond: 300_000, Delay: 10 * time.Millisecond}, 0)
		far := s.machines[2]
		s.partitionBehind(far, 10, longPartition)

		for range 8 {
			pass(500 * time.Millisecond)
			if _, dryRun := s.tidalctl("promote", far.name, "--dry-run"); strings.Contains(dryRun, "is possible") {
				s.fail("the dry run accepts a member that needs half a minute to catch up:\n%s", dryRun)
			}
		}
	})
}

func TestAdvice_PromisesNothingWhileTheBacklogGrows(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		s := newSlowSite(t, simnet.Link{BytesPerSecond: 300_000, Delay: 10 * time.Millisecond}, 0)
		far := s.machines[2]
		s.partitionBehind(far, 2, longPartition)
		s.restart(far, func() {})

		// The small entries in the backlog make the member look fast, if only entries are counted.
		var index uint64
		for round := range 20 {
			index = s.load(1)
			pass(2 * time.Second)
			for _, row := range s.status().Regions {
				if round >= 9 && row.CatchUp.Advances() {
					t.Errorf("%s is said to be catching up: %+v", row.Name, row.CatchUp)
				}
			}
		}

		pass(15 * time.Second)
		s.watchCatchUp(far, index)
	})
}

func TestAdvice_IsSteadyDuringACatchUp(t *testing.T) {
	testenv.Long(t)
	link := simnet.Link{BytesPerSecond: 300_000, Delay: 10 * time.Millisecond}

	for nonVoters, name := range []string{"restarted voter", "restarted non-voter"} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				s := newSlowSite(t, link, nonVoters)
				far := s.machines[len(s.machines)-1]
				s.kill(far)
				index := s.load(10)
				pass(10 * time.Second)

				s.throttle(far)
				s.mustStart(far)
				pass(3 * time.Second) // The members reconnect.
				s.watchCatchUp(far, index)
			})
		})
	}

	for _, partition := range []struct {
		name      string
		nonVoters int
		duration  time.Duration
	}{
		{"partitioned voter", 0, longPartition},
		{"partitioned non-voter", 1, longPartition},
		{"voter whose connections survive", 0, 6 * time.Second},
	} {
		t.Run(partition.name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				s := newSlowSite(t, link, partition.nonVoters)
				far := s.machines[len(s.machines)-1]
				index := s.partitionBehind(far, 10, partition.duration)
				pass(3 * time.Second) // The other links come up too.
				s.watchCatchUp(far, index)
			})
		})
	}

	t.Run("reseed", func(t *testing.T) {
		inBubble(t, func(t *testing.T) {
			s := newSlowSite(t, link, 0)
			far := s.machines[2]
			index := s.load(6)
			pass(10 * time.Second)

			s.throttle(far)
			s.mustRun("reseed", far.name, "--confirm="+far.name, "--no-wait")
			s.load(10)
			pass(3 * time.Second)
			s.watchCatchUp(far, index)
		})
	})
}
