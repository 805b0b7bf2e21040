//go:build soak && linux

package cluster

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/bench"
)

var age = flag.Duration("age", time.Minute, "how long BenchmarkCostOfAge loads its cluster")

const (
	agedItems = 20_000
	agedUsers = 50_000
)

// BenchmarkCostOfAge loads a cluster as an application would, and prints its memory and disk as time passes. Then it compares its
// speed with that of a new cluster with the same items. Only that comparison, the last minute, needs an idle machine.
//
//	go test -tags soak -run none -bench CostOfAge -benchtime 1x -timeout 2h -v ./testenv/cluster -age 1h
func BenchmarkCostOfAge(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 2))
	start := func() *Cluster {
		c := Start(b, Binary(b), Options{Args: []string{"--set", "election.tick=100ms", "--set", "election.election_ticks=10"}})
		for first := 0; first < agedItems; first += 1000 {
			c.Until("items to be stored", func() error {
				_, err := c.Do(http.MethodPost, c.Members[0], "/items", titledItems(r, first, 1000), nil)
				return err
			})
		}
		return c
	}
	old := start()
	defer old.Stop()
	const parts = 6
	for part := range time.Duration(parts) {
		sent, failed := applicationLoad(old, r, *age/parts)
		var memory []int64
		for _, m := range old.Members {
			_, bytes := usage(b, old.pid(m.Name))
			memory = append(memory, bytes>>20)
		}
		b.Logf("after %s: memory %d MB, disk %d MB; %d of %d requests failed", (part+1)**age/parts, memory, size(old.Members[0].Dir)>>20, failed, sent)
	}
	young := start()
	defer young.Stop()
	applicationLoad(young, r, 5*time.Second)
	settle(b, young)
	for _, op := range []bench.Op{bench.OpFeed, bench.OpSignals} {
		load := bench.Options{Op: op, Clients: 64, Ack: "quorum", Keys: "uniform", Space: agedItems, For: time.Second}
		var ratios []float64
		for round := range costRounds {
			var rates [2]float64
			for turn := range rates {
				which := (turn + round) % 2
				rates[which] = throughput(b, []*Cluster{old, young}[which], load)
			}
			ratios = append(ratios, rates[0]/rates[1])
		}
		slices.Sort(ratios)
		b.Logf("%s per second, to a new cluster: %.2f [quarters %.2f-%.2f]", op, ratios[costRounds/2], ratios[costRounds/4], ratios[costRounds*3/4])
	}
}

// titledItems returns n items with random titles, from number first on.
func titledItems(r *rand.Rand, first, n int) (items []map[string]string) {
	for i := range n {
		items = append(items, map[string]string{"id": fmt.Sprint("film-", first+i), "title": fmt.Sprintf("w%d w%d", r.IntN(100), r.IntN(10_000))})
	}
	return items
}

// applicationLoad sends each second 1,000 signals of users, 20 changed items, two searches and two personal feeds.
func applicationLoad(c *Cluster, r *rand.Rand, d time.Duration) (sent, failed int) {
	popular := rand.NewZipf(r, 1.1, 10, agedItems-1)
	send := func(method, path string, body any) {
		sent++
		if _, err := c.Do(method, c.Members[sent%len(c.Members)], path, body, nil); err != nil {
			failed++
		}
	}
	tick := time.NewTicker(time.Second / 2)
	defer tick.Stop()
	for end := time.Now().Add(d); time.Now().Before(end); <-tick.C {
		signals := make([]map[string]string, 500)
		for i := range signals {
			signals[i] = map[string]string{"item": fmt.Sprint("film-", popular.Uint64()), "signal": "view", "user": fmt.Sprint("u", r.IntN(agedUsers))}
		}
		send(http.MethodPost, "/signals", signals)
		send(http.MethodPost, "/items", titledItems(r, r.IntN(agedItems-10), 10))
		send(http.MethodGet, fmt.Sprint("/search?q=w", r.IntN(100)), nil)
		send(http.MethodGet, fmt.Sprint("/feed?user=u", r.IntN(agedUsers)), nil)
	}
	return sent, failed
}
