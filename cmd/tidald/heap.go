package main

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// By default the heap grows to twice its live size between garbage collections. A large heap consists mostly
// of read caches and recent writes, which produce little garbage, so doubling it would only waste memory.
const (
	// garbageBytes is the target headroom for garbage once the live heap exceeds this size.
	garbageBytes = 64 << 20
	// leastGCPercent is the minimum GOGC, which bounds the collector's CPU cost when the caches are very
	// large.
	leastGCPercent = 30
)

// gcPercent returns the GOGC value for a live heap of the given size in bytes.
func gcPercent(live uint64) int {
	if live <= garbageBytes {
		return 100
	}
	// Round to multiples of ten, because each change stops the world.
	return max(int(garbageBytes*10/live)*10, leastGCPercent)
}

// paceCollections adjusts GOGC after each garbage collection until ctx ends. It does not poll, so an idle
// member stays idle.
func paceCollections(ctx context.Context) {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	collected, set := make(chan struct{}, 1), 100
	for {
		// An object with a pointer is not batched with others, so the next collection frees it.
		runtime.AddCleanup(new(*byte), func(done chan<- struct{}) { done <- struct{}{} }, collected)
		select {
		case <-ctx.Done():
			return
		case <-collected:
		}
		metrics.Read(sample)
		if percent := gcPercent(sample[0].Value.Uint64()); percent != set {
			debug.SetGCPercent(percent)
			set = percent
		}
	}
}
