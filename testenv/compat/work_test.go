//go:build soak

package compat

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/testenv/ports"
)

var countStatements = flag.Bool("statements", false, "also compare executed statements, which needs an instrumented build of each version")

// unit is a measure of work that is counted instead of timed.
type unit string

const (
	// allocatedBytes is reported by every build, but includes background tasks and misses loops that allocate nothing.
	allocatedBytes unit = "allocated bytes"
	// executedStatements is the sum of Go's coverage counters in readPath.
	executedStatements unit = "executed statements"
)

// readPath lists the packages below daemon whose statements are counted, including their subpackages. It omits the packages that
// run on timers, because their counts would grow with the duration of the test.
var readPath = []string{
	"fields", "index/column", "index/postings", "index/vector", "model/entity", "model/filter", "model/text",
	"query", "query/panel", "query/recommend", "server/data",
}

// instrumentedDaemon builds the tidald of a source tree with coverage counters, and with a handler that flushes them on SIGUSR1.
func instrumentedDaemon(t *testing.T, source string) string {
	t.Helper()
	source, err := filepath.Abs(source)
	if err != nil {
		t.Fatal(err)
	}
	handler, err := filepath.Abs("testdata/counters.go.txt")
	if err != nil {
		t.Fatal(err)
	}

	// The cover tool ignores overlays, so the handler must be in a package that is not instrumented.
	added := document{filepath.Join(source, "cmd", "internal", "buildinfo", "counters.go"): handler}
	overlay := filepath.Join(t.TempDir(), "overlay.json")
	if err := os.WriteFile(overlay, []byte(toJSON(document{"Replace": added})), 0o600); err != nil {
		t.Fatal(err)
	}

	packages := []string{"./cmd/tidald"} // Only an instrumented main package initializes the counters.
	for _, name := range readPath {
		packages = append(packages, "./"+packageIn(t, source, "daemon/"+name)+"/...")
	}

	program := filepath.Join(t.TempDir(), "tidald")
	run(t, source, "go", "build", "-buildvcs=false", "-ldflags=-w", "-overlay", overlay,
		"-covermode=atomic", "-coverpkg", strings.Join(packages, ","), "-o", program, "./cmd/tidald")
	return program
}

// meteredSide is a single-member cluster whose work can be counted.
type meteredSide struct {
	*side
	metricsURL  string
	countersDir string
}

func newMeteredSide(t *testing.T, b build) meteredSide {
	base := ports.Reserve(t, 1)
	m := meteredSide{
		side:        &side{build: b, t: t, home: t.TempDir()},
		metricsURL:  fmt.Sprintf("http://127.0.0.1:%d/metrics", base+1),
		countersDir: t.TempDir(),
	}

	m.args = []string{"--metrics-base", strconv.Itoa(base), "--set", "replication.scrub_every=0s"}

	// A sync.Pool has a cache for each processor, so with several of them the allocations would depend on scheduling.
	m.env = []string{"GOMAXPROCS=1", "GOCOVERDIR=" + m.countersDir}

	m.start("")
	return m
}

// workOf returns the member's work for one call of requests, with warm caches.
func (m meteredSide) workOf(requests func()) map[unit]float64 {
	// Cold caches, background tasks and pools that the garbage collector has emptied can only add work, so the minimum is stable.
	const rounds = 3

	var allocations, statements []float64
	for range rounds {
		before := m.totalAllocated()
		requests()
		allocations = append(allocations, m.totalAllocated()-before)

		if *countStatements {
			statements = append(statements, m.flushStatements())
		}
	}

	work := map[unit]float64{allocatedBytes: slices.Min(allocations)}
	if *countStatements {
		work[executedStatements] = slices.Min(statements)
	}
	return work
}

var allocationMetric = regexp.MustCompile(`(?m)^go_memstats_alloc_bytes_total (\S+)$`)

// totalAllocated returns the number of bytes that the member has allocated since it started.
func (m meteredSide) totalAllocated() float64 {
	status, metrics := send(m.t, http.MethodGet, m.metricsURL, nil)
	match := allocationMetric.FindSubmatch(metrics)
	if match == nil {
		m.t.Fatalf("the member reports no allocations: status %d, %.300s", status, metrics)
	}

	total, err := strconv.ParseFloat(string(match[1]), 64)
	if err != nil {
		m.t.Fatal(err)
	}
	return total
}

// flushStatements returns the number of statements that the member has executed since the previous call.
func (m meteredSide) flushStatements() (total float64) {
	dir := filepath.Join(m.countersDir, "flushed")
	if err := os.RemoveAll(dir); err != nil {
		m.t.Fatal(err)
	}

	if err := syscall.Kill(m.cluster.Members[0].PID, syscall.SIGUSR1); err != nil {
		m.t.Fatal(err)
	}
	m.cluster.Until("the coverage counters", func() error {
		_, err := os.Stat(dir)
		return err
	})

	profile := filepath.Join(dir, "profile.txt")
	run(m.t, ".", "go", "tool", "covdata", "textfmt", "-i", dir, "-o", profile)

	_, blocks, _ := strings.Cut(readFile(m.t, profile), "\n") // The first line names the mode.
	for line := range strings.Lines(blocks) {
		var position string
		var statements, executions float64
		if _, err := fmt.Sscan(line, &position, &statements, &executions); err != nil {
			m.t.Fatalf("invalid line %q in the coverage profile: %v", line, err)
		}
		total += statements * executions
	}
	return total
}
