package forward

import "errors"

const (
	// minProbeAfter and maxProbeAfter bound the number of full batches that a target must accept before the window doubles.
	minProbeAfter = 4
	maxProbeAfter = 64
)

// overrunError is a failed delivery that may have had more changes than the target can process in time.
type overrunError struct {
	error
	changes int // the number of changes in the failed request or run
	// timedOut is set if the failure is known to be a timeout. Otherwise the target may just be down.
	timedOut bool
}

func (e *overrunError) Unwrap() error { return e.error }

// window limits the number of changes per batch to what a target can process in time, like a congestion window. It halves
// after an overrun, and doubles after a series of successes. Each failed attempt to grow costs a whole timeout, so these
// probes back off exponentially. The zero value sets no limit.
type window struct {
	size int // 0 until the first overrun
	// proven is the size before the window last doubled. It is 0 once a larger batch has succeeded or any batch has overrun.
	proven int
	// probeAfter is the number of successes after which the window doubles.
	probeAfter int

	successes int // full batches since the last overrun or change of size
	overruns  int // since the last success
}

// limit returns how many of the next n changes a batch may contain.
func (w *window) limit(n int) int {
	if w.size == 0 {
		return n
	}
	return min(n, w.size)
}

// isProbe reports whether a batch of n changes tests a window that has just doubled.
func (w *window) isProbe(n int) bool { return w.proven > 0 && n > w.proven }

// accepted records that the target has stored a batch of n changes.
func (w *window) accepted(n int) {
	w.overruns = 0
	if w.isProbe(n) {
		w.proven = 0
		w.probeAfter = minProbeAfter
	}

	// A smaller batch is no evidence that the target could process more.
	if w.size == 0 || n < w.size {
		return
	}

	w.successes++
	if w.successes >= w.probeAfter {
		w.proven = w.size
		w.size *= 2
		w.successes = 0
	}
}

// failed records that a delivery failed with err, and reports whether the window has shrunk.
func (w *window) failed(err error) (shrunk bool) {
	overrun, ok := errors.AsType[*overrunError](err)
	if !ok {
		return false
	}

	w.successes = 0
	w.overruns++

	// A target that restarts also fails, possibly after storing the batch. Unless the size is the likely cause, the batch is
	// therefore repeated once, which keeps a webhook's request id.
	isProbe := w.isProbe(overrun.changes)
	sizeIsSuspect := overrun.timedOut || isProbe || w.overruns > 1
	if !sizeIsSuspect || overrun.changes == 1 {
		return false
	}

	if isProbe {
		w.probeAfter = min(2*w.probeAfter, maxProbeAfter)
	}
	w.probeAfter = max(w.probeAfter, minProbeAfter)
	w.size = overrun.changes / 2
	w.proven = 0
	return true
}
