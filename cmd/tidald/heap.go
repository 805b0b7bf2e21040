package main

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// By default the heap grows to twice its live size between garbage collections. A large heap consists mostly
// of read caches and recent writes, which produce little garbage, so doubling it would only waste memory.
const (
	// garbageBytes is the target headroom for garbage once the live heap exceeds this size.
	garbageBytes = 64 << 20
	// leastGCPercent is the minimum GOGC, which bounds the collector's CPU cost when the caches are very
	// large.
	leastGCPercent = 30

	// quietAfter is the time without a collection after which a busy member counts as idle. By then it has dropped
	// the caches that only writes need. It is shorter than the two minutes after which the runtime collects anyway.
	quietAfter = 75 * time.Second
)

// idleRelease returns free memory to the operating system once after each busy period. The runtime would do that
// only over several of its periodic collections, which takes many minutes.
type idleRelease struct {
	last time.Time        // of the latest collection
	due  <-chan time.Time // nil unless the member has been busy
}

// collected notes a garbage collection. Two in quick succession mean that the member is busy.
func (r *idleRelease) collected() {
	if time.Since(r.last) < quietAfter {
		r.due = time.After(quietAfter)
	}
	r.last = time.Now()
}

// gcPercent returns the GOGC value for a live heap of the given size in bytes.
func gcPercent(live uint64) int {
	if live <= garbageBytes {
		return 100
	}
	// Round to multiples of ten, because each change stops the world.
	return max(int(garbageBytes*10/live)*10, leastGCPercent)
}

// paceCollections adjusts GOGC after each garbage collection until ctx ends, and releases memory when the
// collections stop. It does not poll, so an idle member stays idle.
func paceCollections(ctx context.Context) {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	collected, set := make(chan struct{}, 1), 100
	var release idleRelease
	for {
		// An object with a pointer is not batched with others, so the next collection frees it.
		runtime.AddCleanup(new(*byte), func(done chan<- struct{}) { done <- struct{}{} }, collected)
		select {
		case <-ctx.Done():
			return
		case <-release.due:
			debug.FreeOSMemory()
			<-collected
		case <-collected:
		}

		release.collected()
		metrics.Read(sample)
		if percent := gcPercent(sample[0].Value.Uint64()); percent != set {
			debug.SetGCPercent(percent)
			set = percent
		}
	}
}
