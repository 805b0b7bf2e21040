package main

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestGCPercent(t *testing.T) {
	for megabytes, want := range map[uint64]int{0: 100, 64: 100, 128: 50, 150: 40, 10_000: 30} {
		if got := gcPercent(megabytes << 20); got != want {
			t.Errorf("with %d MiB live: %d, want %d", megabytes, got, want)
		}
	}
}

func TestPaceCollections_FollowsTheLiveHeap(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	ctx, cancel := context.WithCancel(t.Context())
	var pacing sync.WaitGroup
	pacing.Go(func() { paceCollections(ctx) })
	defer pacing.Wait()
	defer cancel()
	await := func(want uint64) {
		t.Helper()
		sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		for end := time.Now().Add(time.Minute); time.Now().Before(end); {
			runtime.GC()
			if metrics.Read(sample); sample[0].Value.Uint64() == want {
				return
			}
		}
		t.Fatalf("GOGC is %d, want %d", sample[0].Value.Uint64(), want)
	}
	cache := make([]byte, 112<<20)
	await(50)
	runtime.KeepAlive(cache)
	await(100)
}

func TestIdleRelease_IsDueOnceAfterEachBusyPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r idleRelease
		isDueWithin := func(d time.Duration) bool {
			select {
			case <-r.due:
				return true
			case <-time.After(d):
				return false
			}
		}

		for range 5 {
			r.collected()
			if isDueWithin(quietAfter / 2) {
				t.Fatal("memory is released while the member is busy")
			}
		}
		if !isDueWithin(quietAfter) {
			t.Fatal("memory is not released after a busy period")
		}

		// The release is a collection itself, and the runtime's periodic ones follow.
		for range 3 {
			r.collected()
			if isDueWithin(2 * time.Minute) {
				t.Fatal("an idle member releases memory again")
			}
		}
	})
}
