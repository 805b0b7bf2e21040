package status

import (
	"sync"
	"time"
)

// readPatience is how long a status waits for one read of the state. Two of them fit into the time that a member has to respond.
const readPatience = 200 * time.Millisecond

// lastKnown reads a value from the state with a timeout, because the status is needed most when the disk
// hangs. The zero value is ready to use, and it is safe for concurrent use.
type lastKnown[T any] struct {
	mu      sync.Mutex
	value   T
	overdue int // reads that have exceeded readPatience and still run
}

// get returns read's result, or the previous result if read times out. A disk read cannot be interrupted, so
// its goroutine lingers, and no new read starts until it has finished.
func (l *lastKnown[T]) get(read func() T) T {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.overdue > 0 {
		return l.value
	}

	done := make(chan struct{})
	late := false
	go func() {
		value := read()

		l.mu.Lock()
		defer l.mu.Unlock()
		l.value = value
		if late {
			l.overdue--
		}
		close(done)
	}()

	l.mu.Unlock()
	select {
	case <-done:
	case <-time.After(readPatience):
	}
	l.mu.Lock()

	select {
	case <-done:
	default:
		late = true
		l.overdue++
	}
	return l.value
}
