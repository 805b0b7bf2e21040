package main

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// By default the heap grows to twice what is live before it is collected. Most of a large heap is the caches of reads and the
// recent writes, which make little garbage, so doubling it would only waste memory.
const (
	// garbageBytes is the room for garbage in a heap that is larger than this.
	garbageBytes = 64 << 20
	// leastGCPercent keeps the cost of collections in proportion if the caches are configured to be very large.
	leastGCPercent = 30
)

// gcPercent returns the value of GOGC for a heap with so many live bytes.
func gcPercent(live uint64) int {
	if live <= garbageBytes {
		return 100
	}
	// Steps of ten, because each change stops the world.
	return max(int(garbageBytes*10/live)*10, leastGCPercent)
}

// paceCollections sets gcPercent after each collection until ctx ends. It does not poll, so an idle member stays idle.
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
