//go:build soak && linux

package cluster

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/bench"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/gauge"
)

// BenchmarkCostOfIdling measures how long a cluster takes to start, what its members use while no client does anything, and
// their memory after writes:
//
//	go test -tags soak -run none -bench CostOfIdling -benchtime 1x ./testenv/cluster
func BenchmarkCostOfIdling(b *testing.B) {
	binary := Binary(b)
	for range b.N {
		start := time.Now()
		c := Start(b, binary, Options{})
		c.item("i")
		b.Logf("three empty directories to the first acknowledged write: %s", time.Since(start).Round(10*time.Millisecond))
		c.Stop()

		// dev has an election timeout of 300 ms; members that serve have one of a second.
		c = Start(b, binary, Options{Args: []string{"--set", "election.tick=100ms", "--set", "election.election_ticks=10"}})
		c.item("i")
		healthy(c)
		const idle = 20 * time.Second
		before := map[string]time.Duration{}
		for _, m := range c.Members {
			before[m.Name], _ = usage(b, c.pid(m.Name))
		}
		<-time.After(idle)
		leader := c.Leader()
		for _, m := range c.Members {
			processor, memory := usage(b, c.pid(m.Name))
			b.Logf("%s, leader: %t: idle %.1f %% of a core, %d MB", m.Name, m.Name == leader, 100*(processor-before[m.Name]).Seconds()/idle.Seconds(), memory>>20)
		}
		load := bench.Options{Op: bench.OpSignals, Clients: 64, Ack: "quorum", Keys: "uniform", Space: 100_000, Size: 256, For: idle, Endpoints: []string{c.Member(leader).HTTP}}
		if _, err := bench.Run(context.Background(), load); err != nil {
			b.Fatal(err)
		}
		for _, m := range c.Members {
			_, memory := usage(b, c.pid(m.Name))
			b.Logf("%s: %d MB after %s of writes by 64 clients", m.Name, memory>>20, idle)
		}
		c.Stop()
	}
}

// usage returns how much processor time a process has used, and how much memory it has.
func usage(b *testing.B, pid int) (processor time.Duration, memory int64) {
	b.Helper()
	testenv.NeedsLinux(b, "the usage of a process in /proc")
	processor, err := gauge.CPUTime(pid)
	if err != nil {
		b.Fatal(err)
	}
	memory, err = gauge.RSS(pid)
	if err != nil {
		b.Fatal(err)
	}
	return processor, memory
}

// BenchmarkCostOfIdleFeeds reports what a member spends on creating change feeds, and on keeping them while nothing is written:
//
//	go test -tags soak -run none -bench CostOfIdleFeeds -benchtime 1x -count 3 ./testenv/cluster
func BenchmarkCostOfIdleFeeds(b *testing.B) {
	const feeds, idle = 900, 10 * time.Second

	binary := Binary(b)
	for b.Loop() {
		c := Start(b, binary, Options{Nodes: 1, Args: []string{"--set", "election.tick=100ms", "--set", "election.election_ticks=10"}})
		measure := func(work func()) float64 {
			before, _ := usage(b, c.pid(c.Members[0].Name))
			work()
			after, _ := usage(b, c.pid(c.Members[0].Name))
			return (after - before).Seconds()
		}

		created := 0
		createHalf := func() {
			for range feeds / 2 {
				c.insist(http.MethodPut, fmt.Sprint("/feeds/f", created), "{}")
				created++
			}
		}
		first := measure(createHalf)
		second := measure(createHalf)
		b.ReportMetric(second/first, "second/first-half")

		used := measure(func() { <-time.After(idle) })
		b.ReportMetric(100*used/idle.Seconds(), "%core-idle")
		c.Stop()
	}
}
