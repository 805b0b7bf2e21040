//go:build soak && linux

package cluster

import (
	"flag"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/bench"
	"github.com/tidaldb/tidal/daemon/api"
)

var (
	shardedTurn   = flag.Duration("sharded-turn", 1500*time.Millisecond, "how long BenchmarkCostOfSharding loads one collection at a time")
	shardedRounds = flag.Int("sharded-rounds", 5, "how many pairs it measures")
)

// loaded is a collection that a benchmark loads.
type loaded struct {
	*Cluster
	collection string
	name       string
}

// BenchmarkCostOfSharding compares sharded collections with a replicated one of a cluster without shards. All clusters run all
// the time, and are loaded in turn. It takes about two minutes:
//
//	go test -tags soak -run none -bench CostOfSharding -benchtime 1x -v ./testenv/cluster
func BenchmarkCostOfSharding(b *testing.B) {
	binary := Binary(b)
	start := func(copies int) *Cluster { // with the election timeout of members that serve
		return Start(b, binary, Options{Args: []string{
			"--set", "election.tick=100ms", "--set", "election.election_ticks=10", "--set", "replication.scrub_every=0s", "--set", fmt.Sprint("shards.copies=", copies),
		}})
	}
	declare := func(c *Cluster, collection, name string) loaded {
		schema := api.Schema{HalfLife: "168h", Signals: map[string]api.SignalType{"view": {Weight: 1}}, Sharded: collection == "clips"}
		if _, err := c.Do(http.MethodPut, c.Members[0], "/collections/"+collection, schema, nil); err != nil {
			b.Fatal(err)
		}
		c.caughtUp()
		return loaded{c, collection, name}
	}
	plain, two := declare(start(0), "whole", ""), declare(start(2), "clips", "2 copies")
	costOfIdleCopies(b, plain.Cluster, two.Cluster, 2*len(two.shards(two.Members[0], 2)))
	one, beside := declare(start(1), "clips", "1 copy"), declare(two.Cluster, "whole", "replicated beside shards")

	inTurn(b, bench.Options{Op: bench.OpIngest, Clients: 64, Space: 1_000_000}, plain, []loaded{two, one, beside}, "throughput 1.15", "throughput 1.60", "throughput 0.97")
	one.Stop()
	inTurn(b, bench.Options{Op: bench.OpSignals, Clients: 64, Space: 1_000_000}, plain, []loaded{two, beside}, "throughput 1.00", "throughput 0.97")
	for _, x := range []loaded{plain, two} { // a feed has only items that exist
		x.turn(b, bench.Options{Op: bench.OpItems, Clients: 64, Space: 10_000, Size: 200})
	}
	inTurn(b, bench.Options{Op: bench.OpFeed, Clients: 1, Space: 1}, plain, []loaded{two}, "p99 at most 3.00")
}

// costOfIdleCopies compares what two idle clusters use at the same time.
func costOfIdleCopies(b *testing.B, without, with *Cluster, copies int) {
	more := func() (processor time.Duration, memory int64) {
		for _, m := range with.Members {
			p, bytes := usage(b, with.pid(m.Name))
			plainP, plainBytes := usage(b, without.pid(m.Name))
			processor, memory = processor+p-plainP, memory+bytes-plainBytes
		}
		return processor, memory
	}
	<-time.After(4 * *shardedTurn) // the first flush
	idle := 10 * *shardedTurn
	before, _ := more()
	<-time.After(idle)
	after, memory := more()
	b.Logf("an idle copy: %.3f %% of a core, %.2f MB; asked: at most 0.05 %%, 1 MB",
		100*(after-before).Seconds()/idle.Seconds()/float64(copies), float64(memory)/1e6/float64(copies))
}

// turn loads a collection once. The leader acknowledges writes before all have applied them, so the time until then counts, too.
func (x loaded) turn(b *testing.B, load bench.Options) bench.Row {
	load.Ack, load.Keys, load.For, load.Collection = "quorum", "uniform", *shardedTurn, x.collection
	row := measure(b, x.Cluster, load)
	end := time.Now()
	x.caughtUp()
	row.PerSecond = float64(row.Operations) / (load.For + time.Since(end)).Seconds()
	return row
}

// inTurn loads base and the others in turn, and logs their ratios to base in the same round, with what is asked of each.
func inTurn(b *testing.B, load bench.Options, base loaded, others []loaded, asked ...string) {
	all := append([]loaded{base}, others...)
	rates, delays := make([][]float64, len(others)), make([][]float64, len(others))
	for round := range *shardedRounds + 1 { // the first one warms up
		rows := make([]bench.Row, len(all))
		for turn := range all {
			which := (turn + round) % len(all)
			rows[which] = all[which].turn(b, load)
		}
		for i, row := range rows[1:] {
			rates[i], delays[i] = append(rates[i], row.PerSecond/rows[0].PerSecond), append(delays[i], row.P99MS/rows[0].P99MS)
		}
	}
	spread := func(x []float64) string {
		slices.Sort(x)
		return fmt.Sprintf("%.2f [%.2f-%.2f]", x[len(x)/2], x[0], x[len(x)-1])
	}
	for i, x := range others {
		b.Logf("%s, %s: throughput %s, p99 %s; asked: %s", load.Op, x.name, spread(rates[i][1:]), spread(delays[i][1:]), asked[i])
	}
}

// caughtUp waits until all members and copies of shards have applied what the leader had.
func (c *Cluster) caughtUp() {
	var last uint64
	c.Until("all copies to be up to date", func() error {
		var s api.Status
		if err := c.Get(c.Members[0], "/cluster/status", &s); err != nil {
			return err
		}
		if last == 0 && s.RelayLogLen != nil {
			last = *s.RelayLogLen
		}
		for _, m := range s.Regions {
			if m.AppliedIndex == nil || *m.AppliedIndex < last {
				return fmt.Errorf("%s has not applied entry %d", m.Name, last)
			}
		}
		for _, x := range s.Shards {
			for _, h := range x.Copies {
				if h.AppliedIndex < last {
					return fmt.Errorf("the copy of shard %d on %s is at %d of %d", x.Shard, h.Member, h.AppliedIndex, last)
				}
			}
		}
		return nil
	})
}
