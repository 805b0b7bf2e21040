//go:build soak

package cluster

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/bench"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/compat"
)

// beforeSearch is the last commit without a search index.
const beforeSearch = "9572803a89e71abfbdc094502d0a9a5713c5198b"

// BenchmarkCostOfSearch compares a cluster that indexes items and stores what users interact with with one of the last version
// that did neither. Both run all the time, and are loaded in turn: with signals that name no user, with items, and with signals
// while 2,000 films per second are loaded.
//
//	go test -tags soak -run none -bench CostOfSearch -benchtime 1x -timeout 15m -v ./testenv/cluster
func BenchmarkCostOfSearch(b *testing.B) {
	both := []*Cluster{Start(b, Binary(b), Options{}), Start(b, compat.Program(b, beforeSearch, "tidald"), Options{})}
	defer both[0].Stop()
	defer both[1].Stop()
	for _, load := range []struct {
		name string
		bench.Options
		bulk bool
		want string
	}{
		{"signals", bench.Options{Op: bench.OpSignals, Clients: 64}, false, "throughput, at least 0.97"},
		{"items", bench.Options{Op: bench.OpItems, Clients: 16, Size: 200}, false, "throughput"},
		{"signals beside a bulk load", bench.Options{Op: bench.OpSignals, Clients: 16}, true, "p99, at most 1.30"},
	} {
		b.Run(load.name, func(b *testing.B) {
			load.Ack, load.Keys, load.Space, load.For = "quorum", "uniform", 20_000, 2*time.Second
			if load.bulk {
				load.For = 5 * time.Second // long enough for flushes and compactions
			}
			for range b.N {
				var rates, delays []float64         // of this version, compared with the earlier one
				for round := range costRounds + 1 { // the first one makes every row
					var rows [2]bench.Row
					for turn := range both {
						which := (turn + round) % 2
						stop := func() {}
						if load.bulk {
							stop = loadFilms(both[which], uint64(round))
						}
						rows[which] = measure(b, both[which], load.Options)
						stop()
						if left := settle(b, both[which]); left > 0 {
							b.Logf("round %d: p99 %.0f ms, then %d items were pending", round, rows[which].P99MS, left)
						}
					}
					if round > 0 {
						rates, delays = append(rates, rows[0].PerSecond/rows[1].PerSecond), append(delays, rows[0].P99MS/rows[1].P99MS)
					}
				}
				slices.Sort(rates)
				slices.Sort(delays)
				mid, quarter := costRounds/2, costRounds/4
				b.Logf("%s: throughput %.3f [quarters %.3f-%.3f], p99 %.2f [%.2f-%.2f] of the version without search; asked: %s", load.name,
					rates[mid], rates[quarter], rates[costRounds-quarter], delays[mid], delays[quarter], delays[costRounds-quarter], load.want)
			}
		})
	}
}

// measure loads a cluster at its leader.
func measure(b *testing.B, c *Cluster, load bench.Options) bench.Row {
	b.Helper()
	load.Endpoints = []string{c.Member(c.Leader()).HTTP}
	r, err := bench.Run(b.Context(), load)
	if err != nil || len(r.Rows) == 0 || r.Rows[len(r.Rows)-1].Errors > 0 {
		b.Fatalf("%+v, %v", r, err)
	}
	return r.Rows[len(r.Rows)-1]
}

// newFilms returns a function that makes the next n films.
func newFilms(seed uint64) func(n int) []map[string]string {
	frequent := rand.NewZipf(rand.New(rand.NewPCG(seed, 0)), 1.2, 4, 100_000)
	words := func(n int) string {
		all := make([]string, n)
		for i := range all {
			all[i] = fmt.Sprintf("w%x", frequent.Uint64())
		}
		return strings.Join(all, " ")
	}
	made := 0
	return func(n int) (films []map[string]string) {
		for range n {
			made++
			films = append(films, map[string]string{"id": fmt.Sprintf("film-%d-%d", seed, made), "title": words(3), "director": words(2), "plot": words(20)})
		}
		return films
	}
}

// loadFilms writes 500 new items every quarter of a second, until stop is called.
func loadFilms(c *Cluster, seed uint64) (stop func()) {
	films, leader := newFilms(seed), c.Member(c.Leader())
	done := make(chan struct{})
	var loading sync.WaitGroup
	loading.Go(func() {
		tick := time.NewTicker(250 * time.Millisecond)
		defer tick.Stop()
		for {
			_, _ = c.Do(http.MethodPost, leader, "/items", films(500), nil) // a refusal under load is an answer
			select {
			case <-done:
				return
			case <-tick.C:
			}
		}
	})
	return func() {
		close(done)
		loading.Wait()
	}
}

// unindexed returns how many items are not indexed yet; 0 for a version without an index.
func unindexed(c *Cluster) uint64 {
	var found api.SearchAnswer
	if err := c.Get(c.Members[0], "/search?limit=0", &found); err != nil || found.Indexing == nil {
		return 0
	}
	return found.Indexing.Pending
}

// settle waits until all items are indexed and the members are idle, so that their work does not slow the next measurement. It
// returns how many items were pending.
func settle(b *testing.B, c *Cluster) (left uint64) {
	const window = 400 * time.Millisecond
	left = unindexed(c)
	sample := time.NewTicker(window)
	defer sample.Stop()
	for before := time.Duration(0); ; <-sample.C {
		var used time.Duration
		for _, m := range c.Members {
			processor, _ := usage(b, c.pid(m.Name))
			used += processor
		}
		if used-before <= window/8 && unindexed(c) == 0 {
			return left
		}
		before = used
	}
}

// BenchmarkCostOfSettings changes the search settings of a million items at one member. Signals and searches continue, a
// crash does not end the work, and in the end all items are found by the new settings alone.
//
//	go test -tags soak -run none -bench CostOfSettings -benchtime 1x -timeout 20m -v ./testenv/cluster
func BenchmarkCostOfSettings(b *testing.B) {
	const items, batch = 1_000_000, 1000
	c := Start(b, Binary(b), Options{Nodes: 1})
	m := c.Member(c.Leader())
	send := func(method, path string, body any) {
		if _, err := c.Do(method, m, path, body, nil); err != nil {
			b.Fatal(err)
		}
	}
	matches := func(word string) int {
		var found api.SearchAnswer
		c.Until("a search", func() error { return c.Get(m, "/search?q="+word, &found) })
		return *found.Matches
	}
	var collection map[string]any
	if err := c.Get(m, "/collections/default", &collection); err != nil {
		b.Fatal(err)
	}
	searchIn := func(field string) {
		search := map[string]any{"fields": map[string]int{"title": 3, field: 1}}
		send(http.MethodPut, "/collections/default", map[string]any{"half_life": collection["half_life"], "signals": collection["signals"], "search": search})
	}
	c.Until("the search", func() error {
		_, err := c.Do(http.MethodDelete, m, "/users/none?collection=default", nil, nil)
		return err
	})
	searchIn("director")
	start, films := time.Now(), newFilms(1)
	for range items / batch {
		all := films(batch)
		for _, film := range all {
			film["director"], film["genre"] = "kubrick", "drama"
		}
		send(http.MethodPost, "/items", all)
	}
	settle(b, c)
	b.Logf("loaded and indexed in %s", time.Since(start).Round(time.Second))
	signals := bench.Options{Op: bench.OpSignals, Clients: 16, Ack: "quorum", Keys: "uniform", Space: 20_000, For: 10 * time.Second}
	measure(b, c, signals) // makes every row
	before := measure(b, c, signals)

	start = time.Now()
	searchIn("genre")
	b.Logf("the change was acknowledged after %s", time.Since(start).Round(time.Millisecond))
	during := measure(b, c, signals)
	b.Logf("signals: p99 %.1f ms before, %.1f ms while %.0f items per second are indexed", before.P99MS, during.P99MS,
		float64(items-unindexed(c))/time.Since(start).Seconds())
	c.Signal(m.Name, syscall.SIGKILL)
	if n := matches("drama"); n == 0 || n == items || unindexed(c) == 0 {
		b.Errorf("after a crash, %d items have the new settings and %d are pending", n, unindexed(c))
	}
	settle(b, c)
	_, memory := usage(b, c.pid(m.Name))
	b.Logf("indexed again in %s, with %d MB of memory", time.Since(start).Round(time.Second), memory/1e6)
	if now, former := matches("drama"), matches("kubrick"); now != items || former != 0 {
		b.Errorf("%d items are found by the new settings and %d by the former ones, want %d and 0", now, former, items)
	}
}
