package scan

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/base/metric"
)

// Scheduler drives a Machine in real time. It is safe for concurrent use, and only runs a timer while a
// reader is waiting.
type Scheduler struct {
	deferred *prometheus.CounterVec

	mu      sync.Mutex
	machine Machine
	timer   *time.Timer
}

// New returns a Scheduler and registers its metric with reg, which may be nil.
func New(limits Limits, reg prometheus.Registerer) *Scheduler {
	set := metric.Set{Registerer: reg}
	s := &Scheduler{machine: Machine{Limits: limits}, deferred: set.Counters("tidal_feed_dropped_scans_total",
		"Change feed scans that were deferred, by reason: busy, writes or backoff. No changes are dropped.", "reason")}
	for _, why := range []Reason{Busy, Writes, Backoff} {
		s.deferred.WithLabelValues(string(why))
	}
	return s
}

// Run queues d, waits for a worker and calls scan, which must not block on a client. If ctx is cancelled
// first, ran is false and d keeps its queue position for the next call. If a worker is free, the scan runs
// even with a cancelled ctx.
//
// again is true if d is queued on return, in which case the reader should call Run again without waiting for
// new entries. Run must not be called concurrently with the same d.
func (s *Scheduler) Run(ctx context.Context, d *Dispatcher, feed string, class Class, scan func() Result) (ran, again bool) {
	if !s.await(ctx, d, feed, class) {
		return false, true
	}
	result := Result{Failed: true}
	defer func() { // Free the worker even on a panic, which the HTTP server recovers from.
		s.mu.Lock()
		defer s.mu.Unlock()
		now := time.Now()
		s.machine.Finish(d, result, now)
		again = d.state == Queued
		s.dispatch(now)
	}()
	result = scan()
	return true, false
}

// await waits for a worker, and reports whether d got one.
func (s *Scheduler) await(ctx context.Context, d *Dispatcher, feed string, class Class) bool {
	s.mu.Lock()
	if d.granted == nil {
		d.granted = make(chan struct{}, 1)
	}
	now := time.Now()
	s.machine.Notify(d)
	s.machine.Attend(d, feed, class)
	s.dispatch(now)
	why := s.machine.Deferred(d, now)
	s.mu.Unlock()
	if why != "" {
		s.deferred.WithLabelValues(string(why)).Inc()
	}
	select {
	case <-d.granted:
		return true
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if d.state != Queued {
		<-d.granted
		return true
	}
	s.machine.Leave(d)
	s.dispatch(time.Now())
	return false
}

// dispatch starts all scans that can start, and sets the timer for the others. The caller holds mu.
func (s *Scheduler) dispatch(now time.Time) {
	d, again := s.machine.Start(now)
	for ; d != nil; d, again = s.machine.Start(now) {
		d.granted <- struct{}{}
	}
	if s.timer != nil {
		s.timer.Stop()
		s.timer = nil
	}
	if !again.IsZero() {
		s.timer = time.AfterFunc(again.Sub(now), func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.dispatch(time.Now())
		})
	}
}
