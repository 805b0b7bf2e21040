//go:build full || soak

package operator

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simnet"
)

var allLinks = flag.Bool("all-links", false, "measure catch-up at every bandwidth and round trip, not only on the slowest link")

// A catch-up may send this many times the missed bytes, and must use this share of the link's bandwidth.
const (
	maxAmplification = 1.2
	minUtilization   = 0.8
)

// batchBytes is the payload of one request, and so of one log entry. It is close to the limit for both.
const batchBytes = 1_000_000

// ampleDisk is enough free space for the largest backlog.
const ampleDisk = 8 << 30

// slowSite is a cluster in fake time in which one member is behind a slow link.
type slowSite struct {
	*cluster
	network *simnet.Network
	link    simnet.Link
	leader  *machine
	batches int // written so far

	trafficAtHeal int // the far member's traffic when its partition ended
}

func newSlowSite(t *testing.T, link simnet.Link, nonVoters int) *slowSite {
	site := NewSimulated(t)
	c := newCluster(t, site, Incident{Voters: 3, NonVoters: nonVoters, LogKeep: "256MiB"})

	for _, m := range c.machines {
		site.Fill(m.name, ampleDisk)
	}

	// Indexing the photos would take most of the test's CPU time.
	settings := json.RawMessage(`{"half_life":"24h","signals":{"view":{"weight":1}},"search":{"fields":{"title":1}}}`)
	if r := c.request(http.MethodPut, c.url(c.machines[0])+"/collections/photos", settings); !r.succeeded() {
		c.fail("creating the collection got %d: %s", r.status, r.body)
	}
	return &slowSite{cluster: c, network: site.network, link: link, leader: c.machines[0]}
}

// throttle puts m behind the slow link.
func (s *slowSite) throttle(m *machine) {
	for _, other := range s.machines {
		s.site.SetLink(other.name, m.name, s.link)
		s.site.SetLink(m.name, other.name, s.link)
	}
}

// nextBatch returns the items of another batch. They hold random data, which keeps a snapshot from compressing to nothing.
func (s *slowSite) nextBatch() (items []map[string]any) {
	const itemsPerBatch = 20
	s.batches++
	random := rand.NewChaCha8([32]byte{byte(s.batches)})

	for i := range itemsPerBatch {
		photo := make([]byte, base64.StdEncoding.DecodedLen(batchBytes/itemsPerBatch))
		_, _ = random.Read(photo) // It cannot fail.
		items = append(items, map[string]any{"collection": "photos", "id": fmt.Sprint(s.batches, "-", i), "photo": photo})
	}
	return items
}

// load writes batches through the leader, and returns the last one's log index.
func (s *slowSite) load(batches int) (index uint64) {
	for range batches {
		var written struct{ Index uint64 }
		r := s.request(http.MethodPost, s.url(s.leader)+"/items", s.nextBatch())
		if !r.succeeded() || json.Unmarshal(r.body, &written) != nil {
			s.fail("batch %d got %d: %s", s.batches, r.status, r.body)
		}
		index = written.Index
	}
	return index
}

// backlog returns the number of batches that keeps the link busy for long enough to outweigh the handshakes.
func (s *slowSite) backlog() int { return max(8, 20*s.link.BytesPerSecond/batchBytes) }

func (s *slowSite) local(m *machine) (status api.LocalStatus) {
	_ = json.Unmarshal(s.get(m, "/cluster/status/local").body, &status) // A member that is starting has none yet.
	return status
}

func (s *slowSite) replica(m *machine) api.GroupStatus {
	if groups := s.local(m).Groups; len(groups) > 0 {
		return groups[0]
	}
	return api.GroupStatus{}
}

// traffic returns the bytes that have crossed m's links in either direction.
func (s *slowSite) traffic(m *machine) (bytes int) {
	for _, other := range s.machines {
		bytes += s.network.Sent(other.name, m.name) + s.network.Sent(m.name, other.name)
	}
	return bytes
}

// brokenStreams returns the metrics in which members count their lost connections.
func (s *slowSite) brokenStreams() (lines string) {
	for _, m := range s.machines {
		for line := range strings.Lines(string(s.request(http.MethodGet, "http://"+m.Metrics+"/metrics", nil).body)) {
			if strings.Contains(line, `="broken"`) {
				lines += m.name + " " + line
			}
		}
	}
	return lines
}

// awaitIndex waits until m has applied index, and fails if a connection or the leader is lost on the way.
func (s *slowSite) awaitIndex(m *machine, index uint64) {
	term := s.replica(s.leader).Term
	broken := s.brokenStreams()
	hadLeader := false
	var leaderless time.Duration

	const interval = 100 * time.Millisecond
	caughtUp := within(3*time.Minute, interval, func() bool {
		status := s.replica(m)
		if hadLeader && status.Leader == nil {
			leaderless += interval
		}
		hadLeader = hadLeader || status.Leader != nil
		return status.AppliedIndex >= index
	})

	if !caughtUp {
		s.t.Errorf("%s did not catch up", m.name)
	}
	if leaderless > 0 {
		s.t.Errorf("%s had no leader for %s", m.name, leaderless)
	}
	if now := s.replica(s.leader).Term; now != term {
		s.t.Errorf("the term changed from %d to %d", term, now)
	}
	if now := s.brokenStreams(); now != broken {
		s.t.Errorf("a connection was dropped; before:\n%safter:\n%s", broken, now)
	}
}

// measure runs a catch-up, which returns the number of bytes that m needed, and checks its cost.
func (s *slowSite) measure(m *machine, catchUp func() (needed int)) {
	began := time.Now()
	sentBefore := cmp.Or(s.trafficAtHeal, s.traffic(m)) // Entries begin to flow before a reconnect can be observed.
	needed := float64(catchUp())

	amplification := float64(s.traffic(m)-sentBefore) / needed
	utilization := needed / time.Since(began).Seconds() / float64(s.link.BytesPerSecond)
	s.t.Logf("%.1f MB in %.1f s: sent %.2f times that, at %.0f %% of the link's rate",
		needed/1e6, time.Since(began).Seconds(), amplification, 100*utilization)
	if amplification > maxAmplification || utilization < minUtilization {
		s.t.Errorf("want at most %.1f times, and at least %.0f %%", maxAmplification, 100*minUtilization)
	}
}

func (s *slowSite) restartBehind() {
	far := s.machines[len(s.machines)-1]
	s.kill(far)
	index := s.load(s.backlog())
	s.throttle(far)

	s.measure(far, func() int {
		s.mustStart(far)
		s.awaitIndex(far, index)
		return s.backlog() * batchBytes
	})
}

func (s *slowSite) healPartition() {
	far := s.machines[len(s.machines)-1]
	index := s.partitionBehind(far, s.backlog(), longPartition)

	s.measure(far, func() int {
		s.awaitIndex(far, index)
		return s.backlog() * batchBytes
	})
}

// join has a new voter fetch a snapshot, and then replay what was written in the meantime.
func (s *slowSite) join() {
	s.load(8)
	far := &machine{name: "far", number: len(s.machines), votes: true, Addresses: s.site.Add("far")}
	s.machines = append(s.machines, far)
	s.site.Fill(far.name, ampleDisk)
	s.throttle(far)

	s.measure(far, func() int {
		s.mustStart(far)

		var snapshotBytes int
		fetching := within(time.Minute, 50*time.Millisecond, func() bool {
			if progress := s.local(far).CatchUp; progress != nil && progress.Phase == api.CatchUpSnapshot {
				snapshotBytes = int(progress.Total)
			}
			return snapshotBytes > 0
		})
		if !fetching {
			s.fail("%s did not fetch a snapshot", far.name)
		}

		s.awaitIndex(far, s.load(s.backlog()))
		return snapshotBytes + s.backlog()*batchBytes
	})
}

// Time is simulated, so the figures depend on the protocol and not on the machine.
func TestCatchUp_RunsAtTheSpeedOfTheLink(t *testing.T) {
	testenv.Long(t)
	links := []simnet.Link{{BytesPerSecond: 300_000, Delay: 150 * time.Millisecond}}
	if *allLinks {
		links = append(links,
			simnet.Link{BytesPerSecond: 300_000, Delay: time.Millisecond},
			simnet.Link{BytesPerSecond: 2_000_000, Delay: 40 * time.Millisecond},
			simnet.Link{BytesPerSecond: 10_000_000, Delay: time.Millisecond},
			simnet.Link{BytesPerSecond: 10_000_000, Delay: 150 * time.Millisecond},
		)
	}

	for _, link := range links {
		for _, scenario := range []struct {
			name      string
			nonVoters int
			run       func(*slowSite)
		}{
			{"voter", 0, (*slowSite).restartBehind},
			{"non-voter", 1, (*slowSite).restartBehind},
			{"partition", 0, (*slowSite).healPartition},
			{"snapshot", 0, (*slowSite).join},
		} {
			t.Run(fmt.Sprintf("%s,%dkB,%s", scenario.name, link.BytesPerSecond/1000, 2*link.Delay), func(t *testing.T) {
				inBubble(t, func(t *testing.T) { scenario.run(newSlowSite(t, link, scenario.nonVoters)) })
			})
		}
	}
}

// Each entry takes two election timeouts to reach the followers.
func TestCatchUp_AnImportOverSlowLinksCausesNoElection(t *testing.T) {
	testenv.Long(t)
	inBubble(t, func(t *testing.T) {
		s := newSlowSite(t, simnet.Link{BytesPerSecond: 500_000, Delay: 10 * time.Millisecond}, 0)
		for _, m := range s.machines {
			s.throttle(m)
		}

		term := s.replica(s.leader).Term
		s.load(15)
		if now := s.replica(s.leader).Term; now != term {
			s.fail("the term changed from %d to %d", term, now)
		}
	})
}
