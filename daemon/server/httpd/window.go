package httpd

import "time"

// Each part of a stream waits for all earlier parts, and fails after the quorum timeout. When members apply
// entries slowly, a stream must therefore keep fewer parts in flight, or it would time out behind its own
// backlog.
const (
	// widestWindow allows for the queued parts, the part being settled, and the part that was just proposed.
	widestWindow    = partsMax + 2
	narrowestWindow = 2
	// slowPart is the part latency above which the window shrinks.
	slowPart = 600 * time.Millisecond
)

// resized returns the new window size after a part completed with latency took, using additive increase and
// multiplicative decrease (AIMD).
func resized(size int, took time.Duration) int {
	switch {
	case took > slowPart:
		return max(size/2, narrowestWindow)
	case took < slowPart/2:
		return min(size+1, widestWindow)
	}
	return size
}

// window limits the number of a stream's parts that are in flight. The reading goroutine owns size and open.
type window struct {
	size, open int
	took       chan time.Duration // latencies of settled parts; buffered for a full window
}

// newWindow returns a window of the minimum size, because the cost of the lines is not known yet.
func newWindow() *window {
	return &window{size: narrowestWindow, took: make(chan time.Duration, widestWindow)}
}

// enter waits until another part may begin.
func (w *window) enter() {
	for w.open >= w.size || len(w.took) > 0 {
		w.size = resized(w.size, <-w.took)
		w.open--
	}
	w.open++
}

// leave reports that a part is settled. It never blocks.
func (w *window) leave(took time.Duration) { w.took <- took }
