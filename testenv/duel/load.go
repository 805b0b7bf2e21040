package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/testenv/gauge"
)

const (
	valueBytes = 256
	writers    = 16
	puts       = 500 // of the measurement of latency
)

// result is what one system did in one round.
type result struct {
	p50, p99  time.Duration // from the beginning of a write to its event, with one consumer and one writer
	aloneP99  time.Duration // of writes by several clients, without consumers
	loadedP99 time.Duration // the same, with all consumers
	perCPU    float64       // events for each second of the servers' CPU time, with all consumers
	catchUp   float64       // events per second that one consumer receives from the first one on
}

func (r result) String() string {
	return fmt.Sprintf("write to event p50 %s, p99 %s; writes p99 %s, with consumers %s; %.0f events per CPU second; catching up %.0f/s",
		r.p50.Round(10*time.Microsecond), r.p99.Round(10*time.Microsecond), r.aloneP99.Round(10*time.Microsecond), r.loadedP99.Round(10*time.Microsecond), r.perCPU, r.catchUp)
}

func measurements(ctx context.Context, s system, load time.Duration, consumers int) (r result, err error) {
	if r.p50, r.p99, err = latency(ctx, s); err != nil {
		return r, fmt.Errorf("latency: %w", err)
	}
	next := puts
	_, r.aloneP99, err = write(ctx, s, load, &next)
	if err != nil {
		return r, err
	}
	before := next
	if r.perCPU, r.loadedP99, err = fanOut(ctx, s, load, consumers, &next); err != nil {
		return r, fmt.Errorf("%d consumers: %w", consumers, err)
	}
	if before == next {
		return r, errors.New("nothing was written")
	}
	r.catchUp, err = catchUp(ctx, s, next)
	return r, err
}

// latency writes one value after the other, and takes the time until the event of each arrives.
func latency(ctx context.Context, s system) (p50, p99 time.Duration, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	put, err := s.writer(ctx)
	if err != nil {
		return 0, 0, err
	}
	ready, arrived := make(chan struct{}), make(chan int, puts)
	go func() {
		cancel(s.follow(ctx, 0, consumer{alone: true, ready: func() { close(ready) }}, func(n int) { arrived <- n }))
	}()
	select {
	case <-ready:
	case <-ctx.Done():
		return 0, 0, context.Cause(ctx)
	}
	var all []time.Duration
	for n := range puts {
		began := time.Now()
		if err := put(n); err != nil {
			return 0, 0, err
		}
		for got := -1; got != n; {
			select {
			case got = <-arrived:
			case <-time.After(10 * time.Second):
				return 0, 0, fmt.Errorf("no event of write %d in 10 s", n)
			case <-ctx.Done():
				return 0, 0, context.Cause(ctx)
			}
		}
		all = append(all, time.Since(began))
	}
	slices.Sort(all)
	return all[len(all)/2], all[len(all)*99/100], nil
}

// write writes with several clients at once, and returns how much.
func write(ctx context.Context, s system, load time.Duration, next *int) (count int, p99 time.Duration, err error) {
	var number atomic.Int64
	number.Store(int64(*next))
	var mu sync.Mutex
	var all []time.Duration
	var wg sync.WaitGroup
	end := time.Now().Add(load)
	for range writers {
		put, bad := s.writer(ctx)
		if bad != nil {
			return 0, 0, bad
		}
		wg.Go(func() {
			var mine []time.Duration
			var failed error
			for time.Now().Before(end) && failed == nil {
				began := time.Now()
				failed = put(int(number.Add(1) - 1))
				mine = append(mine, time.Since(began))
			}
			mu.Lock()
			defer mu.Unlock()
			all, err = append(all, mine...), errors.Join(err, failed)
		})
	}
	wg.Wait()
	*next = int(number.Load())
	slices.Sort(all)
	return len(all), all[len(all)*99/100], err
}

// fanOut writes while many consumers follow, and waits until each has everything.
func fanOut(ctx context.Context, s system, load time.Duration, consumers int, next *int) (perCPU float64, p99 time.Duration, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	var following sync.WaitGroup
	defer following.Wait()
	defer cancel(nil)
	var ready sync.WaitGroup
	var events atomic.Int64
	ready.Add(consumers)
	for i := range consumers {
		following.Go(func() {
			if err := s.follow(ctx, i%3, consumer{ready: ready.Done}, func(int) { events.Add(1) }); ctx.Err() == nil {
				cancel(fmt.Errorf("consumer %d: %w", i, err))
			}
		})
	}
	all := make(chan struct{})
	go func() { ready.Wait(); close(all) }()
	select {
	case <-all:
	case <-ctx.Done():
		return 0, 0, context.Cause(ctx)
	}
	before := cpu(s.pids())
	count, p99, err := write(ctx, s, load, next)
	if err != nil {
		return 0, 0, err
	}
	want := int64(count * consumers)
	for end := time.Now().Add(30 * time.Second); events.Load() < want; time.Sleep(5 * time.Millisecond) {
		if ctx.Err() != nil {
			return 0, 0, context.Cause(ctx)
		}
		if time.Now().After(end) {
			return 0, 0, fmt.Errorf("%d of %d events arrived", events.Load(), want)
		}
	}
	return float64(want) / (cpu(s.pids()) - before), p99, nil
}

// catchUp reads everything from the first write on.
func catchUp(ctx context.Context, s system, writes int) (float64, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began, count := time.Now(), 0
	var took time.Duration
	err := s.follow(ctx, 0, consumer{fromStart: true, ready: func() {}}, func(int) {
		if count++; count == writes {
			took = time.Since(began)
			cancel()
		}
	})
	if took == 0 {
		return 0, fmt.Errorf("catching up ended after %d of %d events: %w", count, writes, err)
	}
	return float64(writes) / took.Seconds(), nil
}

// cpu returns the CPU time of processes in seconds.
func cpu(pids []int) (seconds float64) {
	for _, pid := range pids {
		if used, err := gauge.CPUTime(pid); err == nil {
			seconds += used.Seconds()
		}
	}
	return seconds
}
