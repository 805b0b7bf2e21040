//go:build soak && linux

package cluster

import (
	"bufio"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/bench"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/ports"
)

// The delays are faults of drills, which hold each message in the queue of its sender. They add no limit of bandwidth and no loss.

// regional is a cluster of three voters with the election timeout of `tidald serve`, and any number of non-voters.
type regional struct {
	*Cluster
	b         *testing.B
	metrics   int // voter i, from 1, serves /metrics on this port + i
	nonVoters []string
}

func startRegional(b *testing.B, nonVoters int) *regional {
	b.Helper()
	r := &regional{b: b, metrics: ports.Reserve(b, 3)}
	r.Cluster = Start(b, Binary(b), Options{Args: []string{
		"--metrics-base", strconv.Itoa(r.metrics), "--set", "election.tick=100ms", "--set", "election.election_ticks=10", "--set", "replication.scrub_every=0s",
	}})
	for i := range nonVoters {
		e := r.Extra(Binary(b), fmt.Sprintf("edge-%d", i), "--non-voter")
		e.Start(Seeds(r.Members...)...)
		r.WaitRole(e.Name, api.RoleNonVoter)
		r.nonVoters = append(r.nonVoters, e.Name)
	}
	r.level()
	return r
}

// level waits until every member is ready and has applied the leader's log.
func (r *regional) level() {
	r.Until("every member to catch up", func() error {
		var st api.Status
		if err := r.Get(r.Members[0], "/cluster/status", &st); err != nil {
			return err
		}
		for _, m := range st.Regions {
			if m.Ready == nil || !*m.Ready || m.LagEvents == nil || *m.LagEvents > 0 {
				return fmt.Errorf("%s has applied %d entries", m.Name, m.AppliedEvents)
			}
		}
		return nil
	})
}

// delayed runs f while every message between the given sides takes half of roundTrip.
func (r *regional) delayed(roundTrip time.Duration, sides [][]string, f func()) {
	r.b.Helper()
	var fault api.Partitioned
	req := api.PartitionRequest{Split: sides, DelayMS: roundTrip.Milliseconds() / 2, DurationMS: time.Minute.Milliseconds()}
	if _, err := r.Do(http.MethodPost, r.Members[0], "/cluster/partition", req, &fault); err != nil || !fault.OK {
		r.b.Fatalf("delay %v: %+v, %v", sides, fault, err)
	}
	f()
	if _, err := r.Do(http.MethodPost, r.Members[0], "/cluster/heal", api.HealRequest{ID: fault.ID}, nil); err != nil {
		r.b.Fatal(err)
	}
}

// sentBytes returns the bytes of raft messages that a voter has sent to all its peers.
func (r *regional) sentBytes(name string) (sum float64) {
	r.b.Helper()
	port := r.metrics + 1 + slices.IndexFunc(r.Members, func(m api.DevMember) bool { return m.Name == name })
	resp, err := r.http.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", port))
	if err != nil {
		r.b.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if series, value, _ := strings.Cut(lines.Text(), " "); strings.HasPrefix(series, "tidal_peer_sent_bytes_total{") {
			n, err := strconv.ParseFloat(value, 64)
			if err != nil {
				r.b.Fatal(err)
			}
			sum += n
		}
	}
	return sum
}

// leaderCost is what a load has cost the leader, until the last member had applied it.
type leaderCost struct {
	perSecond     float64
	micros, bytes float64 // of processor time, and sent to peers, for each write
	catchUp       time.Duration
}

func (r *regional) measure(load bench.Options) leaderCost {
	r.b.Helper()
	leader := r.Leader()
	pid, sent := r.pid(leader), r.sentBytes(leader)
	before, _ := usage(r.b, pid)
	perSecond := rate(r.b, r.Cluster, leader, load)
	end := time.Now()
	r.level()
	catchUp := time.Since(end)
	after, _ := usage(r.b, pid)
	writes := perSecond * load.For.Seconds()
	return leaderCost{perSecond, float64((after - before).Microseconds()) / writes, (r.sentBytes(leader) - sent) / writes, catchUp}
}

// quartiles returns the median of values, and a text with it and its quartiles, each in the given format.
func quartiles(format string, values []float64) (median float64, text string) {
	v := slices.Sorted(slices.Values(values))
	n := len(v)
	return v[n/2], fmt.Sprintf(format+" [quarters "+format+"-"+format+"]", v[n/2], v[n/4], v[n*3/4])
}

// BenchmarkCostOfNonVoters compares the leader of three voters and six non-voters with that of three voters alone, and then
// the writes of the former with and without a round trip of 150 ms to one non-voter. It takes about two minutes:
//
//	go test -tags soak -run none -bench CostOfNonVoters -benchtime 1x ./testenv/cluster
func BenchmarkCostOfNonVoters(b *testing.B) {
	const (
		nonVoters, rounds, farRounds = 6, 7, 13
		far                          = 150 * time.Millisecond
	)
	for range b.N {
		with, without := startRegional(b, nonVoters), startRegional(b, 0)
		load := bench.Options{Op: bench.OpSignals, Clients: 64, Ack: "quorum", Keys: "uniform", Space: 10_000, For: 1500 * time.Millisecond}
		with.measure(load) // The first writes make every row.
		without.measure(load)

		// One client has a log entry for each write, which is the most that a non-voter can cost.
		for _, load.Clients = range []int{1, 64} {
			var alone, micros, shares, bytes, rates []float64
			for round := range rounds {
				var cost [2]leaderCost
				for turn := range cost {
					which := (turn + round) % 2
					cost[which] = []*regional{with, without}[which].measure(load)
				}
				each := (cost[0].micros - cost[1].micros) / nonVoters
				alone, micros, shares = append(alone, cost[1].micros), append(micros, each), append(shares, 100*each/cost[1].micros)
				bytes = append(bytes, cost[0].bytes/(nonVoters+2)) // Every peer gets the same entries.
				rates = append(rates, cost[0].perSecond/cost[1].perSecond)
			}
			_, base := quartiles("%.1f", alone)
			_, each := quartiles("%.1f", micros)
			share, shareText := quartiles("%.1f", shares)
			_, sent := quartiles("%.0f", bytes)
			_, writes := quartiles("%.2f", rates)
			b.ReportMetric(share, fmt.Sprintf("%%-per-non-voter-%d-clients", load.Clients))
			b.Logf("%d clients: a write costs the leader %s µs without non-voters; each adds %s µs, %s %%, and %s bytes", load.Clients, base, each, shareText, sent)
			b.Logf("  writes per second with all nine on this machine: %s of those of three", writes)
		}
		without.Stop()

		sides := [][]string{with.nonVoters[:1], slices.Clone(with.nonVoters[1:])}
		for _, m := range with.Members {
			sides[1] = append(sides[1], m.Name)
		}
		var ratios, rates, catchUps []float64
		for round := range farRounds {
			var near, distant leaderCost
			for turn := range 2 {
				if (turn+round)%2 == 0 {
					near = with.measure(load)
				} else {
					with.delayed(far, sides, func() { distant = with.measure(load) })
				}
			}
			ratios, rates = append(ratios, distant.perSecond/near.perSecond), append(rates, near.perSecond)
			catchUps = append(catchUps, float64(distant.catchUp.Milliseconds()))
		}
		ratio, text := quartiles("%.2f", ratios)
		_, plain := quartiles("%.0f", rates)
		_, late := quartiles("%.0f", catchUps)
		b.ReportMetric(ratio, "of-undelayed")
		b.Logf("one non-voter %s away: %s of %s writes per second; 0.90 is asked", far, text, plain)
		b.Logf("  the status showed it level %s ms after the last write", late)
		with.Stop()
	}
}

// BenchmarkCostOfDistance measures the latency of single writes at the leader in round trips, with 50 ms between any two voters:
//
//	go test -tags soak -run none -bench CostOfDistance -benchtime 1x ./testenv/cluster
func BenchmarkCostOfDistance(b *testing.B) {
	const (
		roundTrip = 50 * time.Millisecond
		writes    = 100
	)
	for range b.N {
		r := startRegional(b, 0)
		r.item("i")
		var sides [][]string
		for _, m := range r.Members {
			sides = append(sides, []string{m.Name})
		}
		leader := r.Member(r.Leader())
		trips := func() (all []float64) {
			for range writes {
				start := time.Now()
				if _, err := r.Do(http.MethodPost, leader, "/signals", api.Signal{Item: "i", Signal: "view"}, nil); err != nil {
					b.Fatal(err)
				}
				all = append(all, float64(time.Since(start))/float64(roundTrip))
			}
			return all
		}
		_, floor := quartiles("%.2f", trips())
		r.delayed(roundTrip, sides, func() {
			direct, text := quartiles("%.2f", trips())
			if direct < 1 {
				b.Fatalf("a write took %s round trips, so the delay was not in force", text)
			}
			b.ReportMetric(direct, "round-trips")
			b.Logf("a write at the leader takes %s round trips of %s, of which %s remain without the delay", text, roundTrip, floor)
		})
		r.Stop()
	}
}
