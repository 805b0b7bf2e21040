//go:build soak && linux

package jobs

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/testenv"
)

// BenchmarkSignalsInLargeCollection reports the member's CPU time for a million signals through /ingest at a million items,
// divided by the same at 10,000 items.
func BenchmarkSignalsInLargeCollection(b *testing.B) {
	b.Setenv("TIDALD", testenv.Tidald(b))
	b.Setenv("TIDALCTL", testenv.Tidalctl(b))

	small, large := withTitles(b, 10_000), withTitles(b, 1_000_000)
	for b.Loop() {
		smallCPU, largeCPU := small.ingestSignals(), large.ingestSignals()
		b.Logf("%s at 10,000 items, %s at a million, ratio %.2f", smallCPU, largeCPU, largeCPU.Seconds()/smallCPU.Seconds())
	}
}

// withTitles starts a member whose items have nothing but a short title.
func withTitles(b *testing.B, items int) *runner {
	r, _ := startRunner(b, inputs[0], items)

	var lines strings.Builder
	for n := range items {
		fmt.Fprintf(&lines, `{"kind":"item","collection":"shop","id":%q,"title":%q}`+"\n", itemID(n), r.in.text(r.random, 2))
	}
	r.check(r.send(http.MethodPost, "/ingest", lines.String()))
	r.awaitIndex()
	r.awaitIdle()
	return r
}

// ingestSignals returns the member's CPU time for a million signals, including the compactions that they cause.
func (r *runner) ingestSignals() time.Duration {
	var lines strings.Builder
	for range 1_000_000 {
		item, user := itemID(zipf(r.random, r.items)), r.random.IntN(50_000)
		fmt.Fprintf(&lines, `{"kind":"signal","collection":"shop","item":%q,"user":"u%d","signal":"view"}`+"\n", item, user)
	}

	before := r.cpuTime(r.member.PID)
	r.check(r.send(http.MethodPost, "/ingest", lines.String()))
	r.awaitIdle()
	return r.cpuTime(r.member.PID) - before
}

// zipf returns a number k below n with a probability proportional to 1/(k+10), by inverse transform sampling.
func zipf(r *rand.Rand, n int) int {
	const offset = 10
	return int(offset*math.Pow(float64(n+offset)/offset, r.Float64())) - offset
}

// awaitIdle waits until the member has used less than a twentieth of a core for a second.
func (r *runner) awaitIdle() {
	var last time.Duration
	r.check(testenv.Poll(patience, time.Second, func() error {
		total := r.cpuTime(r.member.PID)
		used := total - last
		last = total

		if used >= time.Second/20 {
			return fmt.Errorf("the member has used %s in the last second", used)
		}
		return nil
	}))
}
