//go:build full || soak

package operator

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/testenv"
)

// crawlingSyncs makes each sync so slow that most writes time out, although the cluster keeps committing.
const (
	crawlingSyncs    Kind = "crawling-syncs"
	crawlingSyncTime      = 2700 * time.Millisecond
)

// spell is the period in which one machine had one fault.
type spell struct {
	kind     Kind
	member   string
	from, to time.Time
}

// attempt is one write of the test's own client.
type attempt struct {
	member      string
	sent, ended time.Time
	status      int // 0 if there was no response
}

func (a attempt) succeeded() bool { return a.status/100 == 2 }

func (a attempt) wasRejected() bool {
	return a.status >= http.StatusInternalServerError || a.status == http.StatusTooManyRequests
}

// promotion is one run of tidalctl promote.
type promotion struct {
	member      string
	from, to    time.Time
	ledBefore   bool
	isConfirmed bool
}

// truth is what really happened in an incident, according to the fault injector and the test's own client.
type truth struct {
	*cluster
	since      time.Time // when the cluster was healthy and the client began to write
	spells     []spell
	promotions []promotion

	mu       sync.Mutex
	attempts []attempt
}

// startClient sends writes to every member at a fixed rate, whether or not earlier ones have been answered.
func (tr *truth) startClient() (stop func()) {
	ctx, cancel := context.WithCancel(tr.t.Context())
	var writers sync.WaitGroup
	tr.t.Cleanup(writers.Wait)

	for _, m := range tr.machines {
		transport := tr.transport(tr.site.Dial)
		tr.t.Cleanup(transport.CloseIdleConnections)
		writers.Go(func() {
			for beat.Sleep(ctx, 300*time.Millisecond) {
				writers.Go(func() { tr.writeTo(m, transport) })
			}
		})
	}

	return func() {
		cancel()
		writers.Wait()
	}
}

func (tr *truth) writeTo(m *machine, transport http.RoundTripper) {
	a := attempt{member: m.name, sent: time.Now()}
	a.status = tr.exchange(tr.t.Context(), transport, http.MethodPost, tr.url(m)+"/items", map[string]string{"id": "oracle"}).status
	a.ended = time.Now()

	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.attempts = append(tr.attempts, a)
}

// awaitRecovery waits until every member has acknowledged a new write.
func (tr *truth) awaitRecovery() {
	since := time.Now()
	tr.until("writes through every member", func() bool {
		tr.mu.Lock()
		defer tr.mu.Unlock()

		served := map[string]bool{}
		for _, a := range tr.attempts {
			if a.succeeded() && a.sent.After(since) {
				served[a.member] = true
			}
		}
		return len(served) == len(tr.machines)
	})
}

func (tr *truth) setFault(kind Kind, m *machine, on bool) {
	switch {
	case kind == crawlingSyncs && on:
		tr.site.SetDisk(m.name, DiskFault{SyncTime: crawlingSyncTime})
	case kind == crawlingSyncs:
		tr.site.SetDisk(m.name, DiskFault{})
	default:
		tr.cluster.setFault(kind, m, on)
	}
}

func (tr *truth) passUpTo(most time.Duration) { pass(time.Duration(tr.random.Int64N(int64(most)))) }

// strike injects faults into some machines, and repairs them after a while.
func (tr *truth) strike(kinds []Kind) {
	victims := tr.random.Perm(len(tr.machines))[:1+tr.random.IntN(len(tr.machines))]
	isStaggered := tr.random.IntN(3) == 0
	kind := kinds[tr.random.IntN(len(kinds))]

	first := len(tr.spells)
	for _, i := range victims {
		m := tr.machines[i]
		tr.note("%s %s: %s", time.Now().UTC().Format(time.TimeOnly), m.name, kind)
		tr.spells = append(tr.spells, spell{kind: kind, member: m.name, from: time.Now()})
		tr.setFault(kind, m, true)
		if isStaggered {
			tr.passUpTo(6 * time.Second)
			kind = kinds[tr.random.IntN(len(kinds))]
		}
	}

	tr.passUpTo(25 * time.Second)
	for i := first; i < len(tr.spells); i++ {
		s := &tr.spells[i]
		tr.note("%s %s: repaired", time.Now().UTC().Format(time.TimeOnly), s.member)
		tr.setFault(s.kind, tr.named(s.member), false)
		s.to = time.Now()
		tr.restoreCuts(tr.spells[i+1:])
		if isStaggered {
			tr.passUpTo(4 * time.Second)
		}
	}
}

// restoreCuts reapplies the network faults among spells, because repairing one machine reconnects it to all the others.
func (tr *truth) restoreCuts(spells []spell) {
	for _, s := range spells {
		if s.kind == Isolated || s.kind == Deaf || s.kind == Mute {
			tr.setFault(s.kind, tr.named(s.member), true)
		}
	}
}

// promote asks for a random machine to become the leader, which it may be already.
func (tr *truth) promote() {
	m := tr.machines[tr.random.IntN(len(tr.machines))]
	leader := tr.status().Leader

	p := promotion{member: m.name, from: time.Now(), ledBefore: leader != nil && *leader == m.name}
	exit, _ := tr.tidalctl("promote", m.name, "--yes")
	p.to = time.Now()
	p.isConfirmed = exit == 0

	tr.note("%s promote %s: exit %d", p.from.UTC().Format(time.TimeOnly), m.name, exit)
	tr.promotions = append(tr.promotions, p)
}

// playTruth plays a randomized incident, and checks every line of its timeline.
func playTruth(t *testing.T, site Site, seed uint64, kinds ...Kind) {
	random := rand.New(rand.NewPCG(seed, 4))
	in := Incident{Seed: seed, Voters: []int{3, 3, 3, 5}[random.IntN(4)], NonVoters: random.IntN(4) / 3}
	tr := &truth{cluster: newCluster(t, site, in)}

	pass(6 * time.Second) // The failed writes of the cluster's creation must not share a period with the client's.
	tr.since = time.Now()
	stop := tr.startClient()
	pass(2 * time.Second)

	steps := []func(){tr.promote, func() { tr.strike(kinds) }}
	if random.IntN(2) == 0 {
		slices.Reverse(steps)
	}
	for _, step := range steps {
		step()
		tr.awaitRecovery()
		tr.passUpTo(8 * time.Second)
	}

	tr.awaitHealthy("a healthy cluster")
	pass(7 * time.Second) // The members record their counts after five calm seconds.
	stop()
	tr.checkLines()
	tr.checkCounts()
}

func TestTimeline_IsTrueOfTheInjectedFaults(t *testing.T) {
	testenv.Long(t)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				playTruth(t, NewSimulated(t), seed, Killed, Killed, Isolated, Deaf, Mute, DiskHangs, DiskFull, crawlingSyncs)
			})
		})
	}
}
