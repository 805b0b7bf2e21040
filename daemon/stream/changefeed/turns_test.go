package changefeed_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
	"github.com/tidaldb/tidal/daemon/stream/changefeed/scan"
)

// scheduled returns a replica with one worker and a log of 100 changes, and a function that counts deferred scans.
func scheduled(t *testing.T) (*replica, func(scan.Reason) float64) {
	t.Helper()
	r, reg := newReplica(t), prometheus.NewRegistry()
	t.Cleanup(func() { _ = r.store.Close() })
	r.feeds.Scans = scan.New(scan.Limits{Workers: 1, CatchUpPercent: 10}, reg)
	for range 100 {
		r.put("old")
	}
	return r, func(why scan.Reason) float64 {
		families, err := reg.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range families[0].GetMetric() {
			if m.GetLabel()[0].GetValue() == string(why) {
				return m.GetCounter().GetValue()
			}
		}
		return -1
	}
}

// occupy takes the worker for a scan that catches up, until release is called.
func (r *replica) occupy() (release func()) {
	over := make(chan struct{})
	go r.feeds.Scans.Run(context.Background(), &scan.Dispatcher{}, "other", scan.CatchUp, func() scan.Result {
		<-over
		return scan.Result{}
	})
	synctest.Wait()
	return func() { close(over); synctest.Wait() }
}

func (r *replica) reader(t *testing.T, q changefeed.Query) *changefeed.Reader {
	t.Helper()
	reader, err := r.source().Open(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(reader.Close)
	return reader
}

// While the worker catches up, those that are behind wait and get resolved lines, and those at the end get changes.
func TestTurns_WhileTheWorkerIsBusy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, deferred := scheduled(t)
		release := r.occupy()
		next := func(reader *changefeed.Reader, wantLines int, wantTime time.Duration) {
			t.Helper()
			began := time.Now()
			if lines, err := reader.Next(t.Context()); err != nil || len(lines) != wantLines || time.Since(began) != wantTime {
				t.Fatalf("%d lines after %s, %v; want %d after %s", len(lines), time.Since(began), err, wantLines, wantTime)
			}
		}
		behind := r.reader(t, changefeed.Query{Follow: true, After: position(1)})
		next(behind, 1, time.Second)
		next(behind, 1, time.Second)
		if n := deferred(scan.Busy); n != 1 {
			t.Errorf("%v scans count as deferred, want 1", n)
		}
		next(r.reader(t, changefeed.Query{Follow: true, After: api.AfterSnapshot}), 1, time.Second)
		next(r.reader(t, changefeed.Query{Follow: true, After: position(100)}), 2, 0)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := r.reader(t, changefeed.Query{After: position(1), Limit: 1}).Next(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a page without a worker: %v", err)
		}
		release()
		next(behind, 4, 0)
		// The client of that reader now accepts nothing, although there is more for it.
		next(r.reader(t, changefeed.Query{After: position(1), Limit: 1}), 2, 0)
	})
}

func TestTurns_TheTailOfAGatewayDoesNotWaitForItsSweep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, _ := scheduled(t)
		release := r.occupy()
		c := r.gateway(t, changefeed.Query{Feed: api.DefaultFeed, Mode: api.ModeLowLatency})
		defer c.Close()
		c.subscribe(api.Subscription{Sub: "now", Item: "a"}, api.Subscription{Sub: "late", Item: "old", After: position(100)})
		began := time.Now()
		time.AfterFunc(time.Millisecond, func() { r.put("a") })
		if got, want := c.next(), "now: resolved 101 (0), resolved 101 (0)"; got != want || time.Since(began) != time.Millisecond {
			t.Errorf("got %s after %s, want %s", got, time.Since(began), want)
		}
		time.AfterFunc(time.Millisecond, release)
		if got, want := c.next(), "now: item 102 a, resolved 102 (1), late: item 101 old, late: resolved 102 (1)"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

// Clients that reconnect at once to a broken log cause few scans and fewer log lines.
func TestTurns_NoTightLoopAfterAnError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, deferred := scheduled(t)
		var logged bytes.Buffer
		r.feeds.Logger, r.broken = slog.New(slog.NewTextHandler(&logged, nil)), errors.New("the disk is broken")
		began := time.Now()
		for range 5 {
			q := changefeed.Query{Follow: true, After: position(1), Filter: change.Filter{Prefix: "m", User: "secret"}}
			if _, err := r.reader(t, q).Next(t.Context()); !errors.Is(err, r.broken) {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took != 750*time.Millisecond || deferred(scan.Backoff) != 4 {
			t.Errorf("5 attempts took %s, and %v were deferred", took, deferred(scan.Backoff))
		}
		for text, want := range map[string]int{`feed=default span="prefix=m user" mode=throughput interval=100ms`: 5, "the disk is broken": 1, "secret": 0} {
			if got := strings.Count(logged.String(), text); got != want {
				t.Errorf("%q is logged %d times, want %d:\n%s", text, got, want, &logged)
			}
		}
	})
}

func TestReader_GathersForTheAdvanceInterval(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, _ := scheduled(t)
		r.feeds.AdvanceInterval = 300 * time.Millisecond
		reader, began := r.reader(t, changefeed.Query{Follow: true}), time.Now()
		for range 2 {
			r.put("a")
			if lines, err := reader.Next(t.Context()); err != nil || len(lines) != 2 {
				t.Fatal(lines, err)
			}
		}
		if took := time.Since(began); took != r.feeds.AdvanceInterval {
			t.Errorf("the second change came after %s", took)
		}
	})
}

// A stream that has not read the newest changes yet does not hide them from a page.
func TestReader_APageReachesBeyondWhatStreamsHaveRead(t *testing.T) {
	t.Parallel()
	r, _ := scheduled(t)
	if _, err := r.reader(t, changefeed.Query{Follow: true, After: position(100)}).Next(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.put("new")
	if got := r.page(t, changefeed.Query{After: position(100), Limit: 10}); len(got) != 2 {
		t.Errorf("got %+v, want 2 changes", got)
	}
}
