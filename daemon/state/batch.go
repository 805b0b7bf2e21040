package state

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

// Batch collects writes that are committed together. It is owned by one goroutine.
type Batch struct {
	s   *Store
	b   *pebble.Batch
	err error // the first invalid key; Commit returns it

	deletes bool     // it removes keys
	vacated *vacated // nil: nothing; a pointer, so that Batch stays comparable
}

var errSpent = errors.New("the batch was committed before")

// NewBatch returns an empty batch. It must be closed.
func (s *Store) NewBatch() *Batch { return &Batch{s: s, b: s.db.NewBatch()} }

// Set writes value under key, whose first byte is a table other than 0x00. Both are copied.
func (b *Batch) Set(key, value []byte) {
	if b.checkKey(key) {
		b.fail(b.b.Set(key, value, nil))
	}
}

// Append appends value to the one under key, without reading it. If there is none, value becomes it.
func (b *Batch) Append(key, value []byte) {
	if b.checkKey(key) {
		b.fail(b.b.Merge(key, value, nil)) // Pebble's default merger concatenates
	}
}

// Delete removes key, if it exists.
func (b *Batch) Delete(key []byte) {
	if b.checkKey(key) {
		b.deletes = true
		b.fail(b.b.Delete(key, nil))
	}
}

// DeleteRange removes every key in [lower, upper). If it overlaps a Set of this batch, the later of the
// two calls wins.
func (b *Batch) DeleteRange(lower, upper []byte) {
	if b.checkKey(lower) && b.checkKey(upper) {
		b.deletes = true
		b.fail(b.b.DeleteRange(lower, upper, nil))
	}
}

// StandIn marks the store permanently as one that has a position without the data of that position. It is for the fill of Create.
func (b *Batch) StandIn() { b.s.positionKey = standInKey }

// Len returns the size of the batch in bytes.
func (b *Batch) Len() int { return b.b.Len() }

func (b *Batch) checkKey(key []byte) bool {
	if len(key) == 0 || key[0] == table {
		b.fail(fmt.Errorf("key %x is in no table that others may write", key))
		return false
	}
	return true
}

func (b *Batch) fail(err error) {
	if b.err == nil {
		b.err = err
	}
}

// Commit makes the writes and pos visible together, all or nothing. Commits become durable later, in
// order: see FlushedIndex. pos must not be before the store's position. Commit waits if the disk does
// not keep up, or has no room (Options.KeepFreeBytes). The batch cannot be used again, whatever Commit returns.
//
// After an error of the disk every later call on the store returns that error. After any error the batch
// may or may not be in the store.
func (b *Batch) Commit(pos Position) error {
	s := b.s
	if err := s.enter(); err != nil {
		return err
	}
	defer s.leave()
	if err := s.awaitRoom(b.b); err != nil {
		b.err = errSpent
		return fmt.Errorf("commit %d bytes at %s: %w", b.Len(), pos.Applied, err)
	}
	s.write.Lock()
	defer s.write.Unlock()
	if err := s.commitLocked(b, pos); err != nil {
		return fmt.Errorf("commit %d bytes at %s: %w", b.Len(), pos.Applied, err)
	}
	return nil
}

func (s *Store) commitLocked(b *Batch, pos Position) error {
	err := b.err
	b.err = errSpent
	if err := errors.Join(err, s.fuse.error()); err != nil {
		return err
	}
	if at := s.Position().Applied; pos.Applied.Index < at.Index {
		return fmt.Errorf("the store is at %s already", at)
	}
	if pos.Conf == nil {
		return errors.New("a position without a configuration")
	}
	if err := b.b.Set(s.positionKey, EncodePosition(pos), nil); err != nil {
		return err
	}
	size, pairs := b.Len(), int(b.b.Count())
	if err := s.applyLocked(b.b, pos.Applied.Index); err != nil {
		s.fuse.blow(err)
	}
	if err := s.fuse.error(); err != nil {
		return err // also set if Apply called Fatalf and then returned nil
	}
	s.position.Store(&pos)
	if b.deletes {
		s.reclaimed.Store(false)
	}
	if b.vacated != nil {
		s.vacated.add(b.vacated.take())
	}
	s.metrics.committed.Add(float64(size))
	if s.background.unflushed.Add(int64(size+pairs*pairBytes)) >= s.background.scaled(flushBytes) {
		return s.startFlushLocked()
	}
	return s.noteFlushLocked()
}

// Close releases the batch. Uncommitted writes are dropped.
func (b *Batch) Close() error { return b.b.Close() }
