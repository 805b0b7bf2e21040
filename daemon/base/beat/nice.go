package beat

import (
	"runtime"
	"sync"
)

// Nice runs f on a dedicated low-priority thread, and returns when f does. On a machine with few CPUs, a transfer or a
// scrub would otherwise take whole time slices from the goroutines that serve clients. Goroutines that f starts keep the
// normal priority, and so does f on systems without per-thread priorities.
func Nice(f func()) {
	var thread sync.WaitGroup
	thread.Go(func() {
		runtime.LockOSThread() // and never unlocked: the thread ends with f, since its priority cannot be raised again
		lower()
		f()
	})
	thread.Wait()
}
