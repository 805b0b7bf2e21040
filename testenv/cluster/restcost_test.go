//go:build soak && linux

package cluster

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/contexts"
)

// BenchmarkMemoryAtRest reports each member's memory after 100,000 small writes, and again three idle minutes later:
//
//	go test -tags soak -run none -bench MemoryAtRest -benchtime 1x ./testenv/cluster
func BenchmarkMemoryAtRest(b *testing.B) {
	const items, batch, idle = 100_000, 20, 3 * time.Minute

	for b.Loop() {
		// These are the defaults of tidald serve. With dev's faster ticks, an idle member produces more garbage.
		c := Start(b, Binary(b), Options{Args: []string{"--set", "election.tick=100ms", "--set", "election.election_ticks=10"}})
		healthy(c)
		report := func(when string) {
			for _, m := range c.Members {
				_, memory := usage(b, c.pid(m.Name))
				b.Logf("%s: %d MiB %s", m.Name, memory>>20, when)
			}
		}

		for first := 0; first < items; first += batch {
			c.insist(http.MethodPost, "/items", smallItems("default", first, batch))
		}
		report("after the writes")
		<-time.After(idle)
		report(fmt.Sprint("after ", idle, " without writes"))
		c.Stop()
	}
}

// BenchmarkExportOfManyCollections reports how the members' CPU time for an export grows from 100 to 1,000
// collections of 100 items each:
//
//	go test -tags soak -run none -bench ExportOfManyCollections -benchtime 1x -count 3 ./testenv/cluster
func BenchmarkExportOfManyCollections(b *testing.B) {
	for b.Loop() {
		few := exportCost(b, 100)
		many := exportCost(b, 1000)
		b.ReportMetric(many.Seconds()/few.Seconds(), "ratio")
	}
}

// exportCost returns the CPU time that a new cluster spends on exporting the given number of collections.
func exportCost(b *testing.B, collections int) time.Duration {
	const exports = 3

	c := Start(b, Binary(b), Options{})
	defer c.Stop()
	healthy(c)
	for i := range collections {
		name := fmt.Sprint("c", i)
		c.insist(http.MethodPut, "/collections/"+name, "{}")
		c.insist(http.MethodPost, "/items", smallItems(name, 0, 100))
	}

	used := func() (total time.Duration) {
		for _, m := range c.Members {
			processor, _ := usage(b, c.pid(m.Name))
			total += processor
		}
		return total
	}
	export := func() {
		cmd := exec.CommandContext(b.Context(), Ctl(b), "export", filepath.Join(b.TempDir(), "export"))
		cmd.Env = []string{contexts.EnvEndpoints + "=" + c.Members[0].HTTP, "HOME=" + b.TempDir()}
		if out, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("export: %v: %s", err, out)
		}
	}

	export() // The members finish indexing meanwhile.
	before := used()
	for range exports {
		export()
	}
	return (used() - before) / exports
}

// smallItems returns a JSON array of count items of about 130 bytes each. Their ids are scattered.
func smallItems(collection string, first, count int) string {
	items := make([]string, count)
	for i := range items {
		id := (first + i) * 7919 % 100_003
		items[i] = fmt.Sprintf(`{"collection":%q,"id":"k%08d","v":%q}`, collection, id, strings.Repeat("x", 100))
	}
	return "[" + strings.Join(items, ",") + "]"
}
