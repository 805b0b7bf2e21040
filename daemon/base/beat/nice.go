package beat

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// Nice runs f on a dedicated low-priority thread, and returns when f does. On a machine with few CPUs, a transfer or a
// scrub would otherwise take whole time slices from the goroutines that serve clients. Goroutines that f starts keep the
// normal priority, and so does f on systems without per-thread priorities.
func Nice(f func()) {
	var thread sync.WaitGroup
	thread.Go(func() {
		runtime.LockOSThread() // and never unlocked: the thread ends with f, since its priority cannot be raised again
		if hurrying.Load() == 0 {
			lower()
		}
		f()
	})
	thread.Wait()
}

// hurrying counts the calls of Hurry that have not ended. Like the priorities of threads, it concerns the whole process.
var hurrying atomic.Int32

// Hurry makes Nice keep the normal priority until end is called. It is for times when the process has no requests to
// favour, because they all wait for its background work.
func Hurry() (end func()) {
	hurrying.Add(1)
	return func() { hurrying.Add(-1) }
}
