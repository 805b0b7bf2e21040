package shapes

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/testenv/gauge"
)

// Work measures the resources that a process used for an operation.
type Work struct {
	// Allocated is the bytes allocated on the heap, and Committed is the bytes committed to the store.
	Allocated, Committed float64
	// Flushes is the number of times that the store wrote its recent commits to disk.
	Flushes float64
	// Processor is the CPU time across all threads. It is machine-dependent, so only the benchmark uses it.
	Processor time.Duration
	// Peak is the process's peak resident set size in bytes.
	Peak float64
}

// Counted returns the bytes allocated and committed, a cost measure that is independent of machine load.
func (w Work) Counted() float64 { return w.Allocated + w.Committed }

// plus returns w plus the work done between before and after.
func (w Work) plus(before, after Work) Work {
	w.Allocated += after.Allocated - before.Allocated
	w.Committed += after.Committed - before.Committed
	w.Flushes += after.Flushes - before.Flushes
	w.Processor += after.Processor - before.Processor
	w.Peak = max(w.Peak, after.Peak)
	return w
}

// measure calls do, and returns readings from before and after it. The CPU time between them excludes the
// metric scrapes.
func (m *member) measure(do func()) (before, after Work) {
	m.t.Helper()
	before = m.work()
	before.Processor = m.processorTime()
	do()
	return before, m.work()
}

// work returns the process's cumulative work.
func (m *member) work() Work {
	m.t.Helper()
	processor := m.processorTime()
	metrics, err := m.fetch(http.MethodGet, "http://"+m.metricsAddr+"/metrics", nil)
	m.must(err)
	peak, err := gauge.PeakRSS(m.process.PID())
	m.must(err)

	return Work{
		Allocated: m.figure(metrics, "go_memstats_alloc_bytes_total"),
		Committed: m.figure(metrics, "tidal_state_committed_bytes_total"),
		Flushes:   m.figure(metrics, "tidal_state_flush_seconds_count"),
		Processor: processor,
		Peak:      float64(peak),
	}
}

// figure returns the second field of the first line that begins with name.
func (m *member) figure(text []byte, name string) float64 {
	m.t.Helper()
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, name) {
			number, err := strconv.ParseFloat(strings.Fields(line)[1], 64)
			m.must(err)
			return number
		}
	}
	m.must(fmt.Errorf("the process reports no %s", name))
	return 0
}

// processorTime returns the member's CPU time.
func (m *member) processorTime() time.Duration {
	m.t.Helper()
	used, err := gauge.CPUTime(m.process.PID())
	m.must(err)
	return used
}

// awaitMerges waits for pending posting list merges. latest is the most recent work reading. It returns the
// reading taken just after the last merge, so that the final idle wait is not counted.
//
// The leader only checks for merges twice a second and is idle in between, so with awaitQuiet alone a merge
// would be charged to whichever operation ran next.
func (m *member) awaitMerges(latest Work) Work {
	m.t.Helper()
	const longerThanATurn = 600 * time.Millisecond

	for {
		m.must(client.Sleep(m.t.Context(), longerThanATurn))
		m.awaitQuiet()

		next := m.work()
		if next.Committed == latest.Committed {
			latest.Flushes = next.Flushes // A flush is counted when it ends, so latest may already include some of its work.
			return latest
		}
		latest = next
	}
}

// awaitQuiet waits for background work to finish, so that it is not charged to the next operation.
func (m *member) awaitQuiet() {
	m.t.Helper()
	const (
		quietPolls = 3
		idle       = time.Millisecond // the CPU time between polls that counts as idle
	)
	last, quiet := m.processorTime(), -1
	m.poll(func() error {
		now := m.processorTime()
		quiet++
		if now-last > idle || m.isStalled() {
			quiet = 0
		}
		last = now
		if quiet < quietPolls {
			return fmt.Errorf("the member is still busy after %s of processor time", now)
		}
		return nil
	})
}

// isStalled reports whether a thread of the member is ready to run or is waiting for the disk. On a busy machine, such a member uses
// no CPU time although it has work. Without /proc, the result is false.
func (m *member) isStalled() bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", m.process.PID())) // The pattern is valid.
	return slices.ContainsFunc(threads, func(path string) bool {
		stat, err := os.ReadFile(path)
		if err != nil {
			return false // The thread has exited.
		}
		return bytes.Contains(stat, []byte(") R ")) || bytes.Contains(stat, []byte(") D "))
	})
}
