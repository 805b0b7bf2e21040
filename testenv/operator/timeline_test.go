//go:build full || soak

package operator

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/testenv"
)

// The timeline must contain every pause of more than longPause, and be accurate to within tolerance.
const (
	longPause = 5 * time.Second
	tolerance = 2 * time.Second
)

// pause is a period in which a client that writes continuously got no acknowledgement.
type pause struct{ start, end time.Time }

func (p pause) duration() time.Duration { return p.end.Sub(p.start) }

func (p pause) matches(o api.Outage) bool {
	middle := o.StartedAt.Add(o.Duration() / 2)
	return p.start.Before(middle) && p.end.After(middle)
}

// endsLike reports whether o is the part of p that follows one of the elections. A leader that lasts for only a moment ends
// an outage, although no write of the client may have reached it.
func (p pause) endsLike(o api.Outage, elections []time.Time) bool {
	precedesOutage := func(at time.Time) bool {
		return at.After(p.start) && o.StartedAt.Sub(at).Abs() <= tolerance
	}
	return slices.ContainsFunc(elections, precedesOutage) && p.end.Sub(o.EndedAt()).Abs() <= tolerance
}

// startOracle writes through every member until stop is called, which returns the pauses.
func (c *cluster) startOracle() (stop func() []pause) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var writers sync.WaitGroup
	c.t.Cleanup(writers.Wait)

	var mu sync.Mutex
	var pauses []pause
	last := time.Now()
	acknowledged := func() {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(last) > time.Second {
			pauses = append(pauses, pause{last, time.Now()})
		}
		last = time.Now()
	}

	for _, m := range c.machines {
		writers.Go(func() {
			transport := c.transport(c.site.Dial)
			defer transport.CloseIdleConnections()

			// The short timeout keeps a lost request from prolonging a pause.
			for beat.Sleep(ctx, 200*time.Millisecond) {
				attempt, done := context.WithTimeout(ctx, time.Second)
				if c.exchange(attempt, transport, http.MethodPost, c.url(m)+"/items", map[string]string{"id": "oracle"}).succeeded() {
					acknowledged()
				}
				done()
			}
		})
	}

	return func() []pause {
		cancel()
		writers.Wait()
		return pauses
	}
}

// setFault injects a fault that leaves no lasting damage, or repairs it.
func (c *cluster) setFault(kind Kind, m *machine, on bool) {
	switch {
	case kind == Killed && on:
		c.kill(m)
	case kind == Killed:
		c.mustStart(m)
	case kind == Paused:
		c.site.(freezer).SetFrozen(m.name, on)
	case kind == DiskHangs:
		c.site.SetDisk(m.name, DiskFault{SyncsHang: on})
	case kind == DiskFull && on:
		c.site.Fill(m.name, reserveBytes*3/4)
	case kind == DiskFull:
		c.site.Fill(m.name, 0)
	case on:
		c.isolate(m, kind != Mute, kind != Deaf)
	default:
		c.reconnect(m)
	}
}

// freezer is a Site that can suspend a whole process and resume it.
type freezer interface {
	SetFrozen(name string, frozen bool)
}

// disturb injects faults into some of the machines, and repairs them after a while.
func (c *cluster) disturb(kinds []Kind) {
	victims := c.random.Perm(len(c.machines))[:1+c.random.IntN(len(c.machines))]
	staggered := c.random.IntN(3) == 0
	kind := kinds[c.random.IntN(len(kinds))]

	var faults []Fault
	for _, i := range victims {
		c.note("%s: %s", c.machines[i].name, kind)
		c.setFault(kind, c.machines[i], true)
		faults = append(faults, Fault{kind, i})
		if staggered {
			pass(time.Duration(c.random.Int64N(int64(6 * time.Second))))
			kind = kinds[c.random.IntN(len(kinds))]
		}
	}

	pass(time.Duration(c.random.Int64N(int64(20 * time.Second))))
	for _, f := range faults {
		c.note("%s: repaired", c.machines[f.Machine].name)
		c.setFault(f.Kind, c.machines[f.Machine], false)
		if staggered {
			pass(time.Duration(c.random.Int64N(int64(4 * time.Second))))
		}
	}
}

func (c *cluster) awaitWrites() {
	c.until("writes through every member", func() bool {
		return !slices.ContainsFunc(c.machines, func(m *machine) bool { return !c.ledger.writeThrough(m, replicated) })
	})
	pass(2 * time.Second)
}

// playTimeline compares the timeline of a randomized incident with what a client saw.
func playTimeline(t *testing.T, site Site, seed uint64, kinds ...Kind) {
	random := rand.New(rand.NewPCG(seed, 3))
	c := newCluster(t, site, Incident{Seed: seed, Voters: []int{1, 3, 3, 3, 5}[random.IntN(5)], NonVoters: random.IntN(4) / 3})
	stop := c.startOracle()
	pass(2 * time.Second)

	c.disturb(kinds)
	c.awaitWrites()
	for _, m := range c.machines {
		c.restart(m, func() {})
		c.awaitWrites()
	}
	c.checkTimeline(stop())
}

func (c *cluster) checkTimeline(pauses []pause) {
	var outages []api.Outage
	var elections []time.Time
	for _, e := range c.events() {
		var o api.Outage
		if e.Kind == api.EventClusterOutage && json.Unmarshal(e.Fields, &o) == nil {
			outages = append(outages, o)
		}
		if e.Kind == "leader_elected" {
			elections = append(elections, e.At)
		}
	}

	_, timeline := c.tidalctl("events", "--limit", "1000")
	c.note("the timeline:\n%s", timeline)
	if shown := strings.Count(timeline, "writes resumed"); shown < countIncidents(outages) {
		c.t.Errorf("the timeline shows %d outages, and the JSON has %d", shown, len(outages))
	}

	for _, o := range joinWithinPauses(outages, pauses) {
		i := slices.IndexFunc(pauses, func(p pause) bool { return p.matches(o) })
		if i < 0 {
			c.t.Errorf("invented an outage: %+v", o)
			continue
		}

		c.note("measured %.1f s for a pause of %.1f s (%s)", o.Duration().Seconds(), pauses[i].duration().Seconds(), o.Cause)
		miss := o.Duration() - pauses[i].duration()
		if miss.Abs() > tolerance && !pauses[i].endsLike(o, elections) {
			c.t.Errorf("the duration is off by %s: %+v", miss, o)
		}
	}

	for _, p := range pauses {
		if p.duration() > longPause && !slices.ContainsFunc(outages, p.matches) {
			c.t.Errorf("missed a pause of %s at %s", p.duration(), p.start.UTC().Format(time.TimeOnly))
		}
	}
}

// joinWithinPauses joins the outages that follow each other closely within one pause, as the text of the timeline does. Between
// them, the cluster committed an entry, but none of the client's.
func joinWithinPauses(outages []api.Outage, pauses []pause) (joined []api.Outage) {
	for _, o := range outages {
		if len(joined) > 0 {
			last := &joined[len(joined)-1]
			hasBoth := func(p pause) bool { return p.matches(*last) && p.matches(o) }
			if o.StartedAt.Sub(last.EndedAt()) <= tolerance && slices.ContainsFunc(pauses, hasBoth) {
				last.DurationMS = o.EndedAt().Sub(last.StartedAt).Milliseconds()
				continue
			}
		}
		joined = append(joined, o)
	}
	return joined
}

// countIncidents counts the outages that do not closely follow another one.
func countIncidents(outages []api.Outage) (n int) {
	for i, o := range outages {
		if i == 0 || o.StartedAt.Sub(outages[i-1].EndedAt()) >= longPause {
			n++
		}
	}
	return n
}

func TestTimeline_MatchesTheClientsPauses(t *testing.T) {
	testenv.Long(t)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				playTimeline(t, NewSimulated(t), seed, Killed, Killed, Isolated, Deaf, Mute, DiskHangs, DiskFull)
			})
		})
	}
}

// Without writes, only the checkpoints can date an outage of all members.
func TestTimeline_BoundsAnOutageOfAnIdleCluster(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, NewSimulated(t), Incident{Voters: 3, Age: 30 * time.Second})
		down := pause{start: time.Now()}
		for _, m := range c.machines {
			c.kill(m)
		}
		pass(time.Minute)

		for _, m := range c.machines {
			c.mustStart(m)
		}
		c.until("a leader", func() bool { return c.ledger.write(replicated) })
		down.end = time.Now()

		c.awaitWrites()
		c.checkTimeline([]pause{down})
		if _, timeline := c.tidalctl("events"); !strings.Contains(timeline, "writes resumed after at most") {
			t.Error("the timeline does not say that the duration is an upper bound")
		}
	})
}
