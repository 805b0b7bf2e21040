package snapshot

import "time"

// awaitedFor is how long a consumer counts as waiting after its request was rejected. A consumer that is
// still waiting retries much sooner.
const awaitedFor = time.Minute

// Fit limits the size of the artifact that a consumer can accept. The zero value means no limit.
type Fit struct {
	Room   uint64 // see Request
	Beside uint64 // extra bytes that the consumer must store alongside the artifact
}

// check returns a *TooLargeError unless an artifact of this size fits.
func (f Fit) check(bytes uint64) error {
	if f.Room > 0 && bytes+f.Beside > f.Room {
		return &TooLargeError{Bytes: bytes + f.Beside}
	}
	return nil
}

// Awaited reports whether a consumer is waiting for an artifact smaller than the current state. If so, the
// store's owner should reclaim the space of deleted data.
func (s *Stager) Awaited() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.mu.refused.IsZero() && s.opts.Now().Sub(s.mu.refused) < awaitedFor
}

// admitLocked calls fit.check, and records a rejection for Awaited. REQUIRES: s.mu held.
func (s *Stager) admitLocked(fit Fit, bytes uint64) error {
	err := fit.check(bytes)
	if err != nil {
		s.mu.refused = s.opts.Now()
	}
	return err
}

// nextBytesLocked predicts a new artifact's size from tableBytes, the size of the store's SSTables.
//
// It ignores unflushed writes, whose size in memory is a poor guide to their size on disk. If the prediction
// is too low, one artifact is staged needlessly. That flushes the store and reveals the size of the other
// files, so the next prediction is exact.
//
// REQUIRES: s.mu held.
func (s *Stager) nextBytesLocked(tableBytes uint64) uint64 {
	if s.mu.current == nil {
		return tableBytes
	}

	bytes := tableBytes
	for _, f := range s.mu.current.manifest.Files {
		if !isTable(f.Name) {
			bytes += uint64(f.Bytes)
		}
	}
	return bytes
}
