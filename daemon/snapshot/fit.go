package snapshot

import "time"

// awaitedFor is how long after a refusal its consumer counts as waiting. A consumer that waits asks again much sooner.
const awaitedFor = time.Minute

// Fit bounds the size of the artifact that a consumer gets. The zero value accepts any artifact.
type Fit struct {
	Room   uint64 // see Request
	Beside uint64 // the bytes that the consumer must store together with the artifact
}

// check returns a *TooLargeError unless an artifact of this size fits.
func (f Fit) check(bytes uint64) error {
	if f.Room > 0 && bytes+f.Beside > f.Room {
		return &TooLargeError{Bytes: bytes + f.Beside}
	}
	return nil
}

// Awaited reports whether a consumer waits for an artifact that is smaller than the state is now. The owner of the store should then
// give back the space of deleted data.
func (s *Stager) Awaited() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.mu.refused.IsZero() && s.opts.Now().Sub(s.mu.refused) < awaitedFor
}

// admitLocked is Fit.check that also notes a refusal for Awaited. REQUIRES: s.mu held.
func (s *Stager) admitLocked(fit Fit, bytes uint64) error {
	err := fit.check(bytes)
	if err != nil {
		s.mu.refused = s.opts.Now()
	}
	return err
}

// nextBytesLocked predicts the size of a new artifact from that of the store's tables.
//
// The prediction leaves out unflushed writes, whose size in memory says little about their size in a table. If it is too low, one
// artifact is staged in vain. That flushes the store and shows the size of the other files, so the next prediction is exact.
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
