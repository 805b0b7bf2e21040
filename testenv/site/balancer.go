package site

import (
	"context"
	"errors"
	"net/http"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/testenv/gauge"
)

const probeEvery = 100 * time.Millisecond

// errNoMember means that a request was not served because no member was ready.
var errNoMember = errors.New("no member is ready")

// balancer simulates the chart's Service, routing requests to members that pass their readiness probe. It
// also records each process's time to readiness and peak memory.
type balancer struct {
	site    *site
	phase   func() string  // returns the current phase of the run
	probing sync.WaitGroup // the probes stop when the test's context is cancelled

	mu    sync.Mutex
	lives []*life // in start order
	turn  int
}

// A life is one run of a member's process. Its mutable fields are guarded by balancer.mu.
type life struct {
	member *member
	pid    int
	phase  string // the phase in which the process started

	ready      bool
	untilReady time.Duration // 0 if the process has never been ready
	peakMiB    int
}

// add starts probing m, which need not be running yet.
func (b *balancer) add(m *member) {
	ctx := b.site.t.Context()
	b.probing.Go(func() {
		current := &life{}
		for client.Sleep(ctx, probeEvery) == nil {
			pid, started, err := b.site.process(m)
			if err != nil {
				continue // The file is being written.
			}
			ready := b.probe(ctx, m, "/readyz/writes")
			peak := peakMiB(pid)

			b.mu.Lock()
			if pid != current.pid {
				current.ready = false
				current = &life{member: m, pid: pid, phase: b.phase()}
				b.lives = append(b.lives, current)
			}
			current.ready = ready
			current.peakMiB = max(current.peakMiB, peak)
			if ready && current.untilReady == 0 {
				current.untilReady = time.Since(started)
			}
			b.mu.Unlock()
		}
	})
}

func (b *balancer) probe(ctx context.Context, m *member, path string) (ready bool) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+m.metrics+path, nil)
	if err != nil {
		return false
	}
	status, _, err := roundTrip(&b.site.transport, req)
	return err == nil && status == http.StatusOK
}

// readyMembers returns the members that receive traffic, rotating the order on each call.
func (b *balancer) readyMembers() (ready []*member) {
	b.mu.Lock()
	defer b.mu.Unlock()

	for _, l := range b.lives {
		if l.ready {
			ready = append(ready, l.member)
		}
	}
	if len(ready) == 0 {
		return nil
	}

	b.turn++
	first := b.turn % len(ready)
	return slices.Concat(ready[first:], ready[:first])
}

// readySince reports whether m has restarted since it ran as pid, and is receiving traffic again.
func (b *balancer) readySince(m *member, pid int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.ContainsFunc(b.lives, func(l *life) bool { return l.member == m && l.pid != pid && l.ready })
}

// send sends r to a ready member. It only fails over if that member has become unready since the last probe.
// Timeouts, and errors from a member that is still ready, are returned to the caller.
func (b *balancer) send(ctx context.Context, r request) error {
	for _, m := range b.readyMembers() {
		status, err := b.site.sendTo(ctx, m, r)
		unavailable := status == 0 || status == http.StatusServiceUnavailable
		if !unavailable || ctx.Err() != nil || b.probe(ctx, m, "/readyz/writes") {
			return err
		}
	}
	return errNoMember
}

// process returns the PID and start time of m's latest process.
func (s *site) process(m *member) (pid int, started time.Time, err error) {
	path := s.path(m.name + ".pid")
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, started, err
	}
	info, err := os.Stat(path)
	if err != nil {
		return 0, started, err
	}
	pid, err = strconv.Atoi(string(text))
	return pid, info.ModTime(), err
}

// peakMiB returns a process's peak resident set size in MiB, or 0 if it has exited.
func peakMiB(pid int) int {
	peak, err := gauge.PeakRSS(pid)
	if err != nil {
		return 0
	}
	return int(peak >> 20)
}
