package httpd

import "time"

// A part of a stream waits for all parts before it, and fails after the quorum timeout. So where members apply slowly, a stream has
// fewer parts under way, or it would time out behind its own lines.
const (
	// widestWindow is the parts that wait to be settled, the one that is being settled, and the one that was just begun.
	widestWindow    = partsMax + 2
	narrowestWindow = 2
	// slowPart is the time from the beginning of a part to its result above which the window narrows.
	slowPart = 600 * time.Millisecond
)

// resized returns the size of a window after a part took so long.
func resized(size int, took time.Duration) int {
	switch {
	case took > slowPart:
		return max(size/2, narrowestWindow)
	case took < slowPart/2:
		return min(size+1, widestWindow)
	}
	return size
}

// window bounds the parts of a stream that are begun and not settled. The reading goroutine owns size and open.
type window struct {
	size, open int
	took       chan time.Duration // by each settled part; it has room for all open ones
}

// newWindow begins narrow, because nothing is known yet about the cost of the lines.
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
