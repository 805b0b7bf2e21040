package state

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/state/layer"
)

// Batch collects writes that are committed together. It is owned by one goroutine.
type Batch struct {
	s      *Store
	writes *layer.Writes // nil: the batch is closed
	err    error         // the first invalid key; Commit returns it

	bulkDeletions uint64   // how many of them remove keys from the tables of Options.Bulky
	vacated       *backlog // nil: nothing; a pointer, so that Batch stays comparable
}

var errSpent = errors.New("the batch was committed before")

// NewBatch returns an empty batch. It must be closed.
func (s *Store) NewBatch() *Batch { return &Batch{s: s, writes: buffers.Get().(*layer.Writes)} }

// buffers has the empty writes of closed batches, of at most bufferBytes each.
var buffers = sync.Pool{New: func() any { return new(layer.Writes) }}

// bufferBytes leaves room for a batch that merges postings, which is often a few times the size of the largest request.
const bufferBytes = 4 << 20

func (b *Batch) add(op layer.Op, key, value []byte) { *b.writes = b.writes.With(op, key, value) }

// Set writes value under key, whose first byte is a table other than 0x00. Both are copied.
func (b *Batch) Set(key, value []byte) {
	if b.checkKey(key) {
		b.add(layer.Set, key, value)
	}
}

// Insert is Set for a key that does not exist. It makes a Delete that follows soon cheaper. If the key does exist, that Delete may
// bring its former value back.
func (b *Batch) Insert(key, value []byte) {
	if b.checkKey(key) {
		b.add(layer.Insert, key, value)
	}
}

// Append appends value to the one under key, without reading it. If there is none, value becomes it.
func (b *Batch) Append(key, value []byte) {
	if b.checkKey(key) {
		b.add(layer.Append, key, value)
	}
}

// Delete removes key, if it exists.
func (b *Batch) Delete(key []byte) {
	if b.checkKey(key) {
		b.noteRemoval(key)
		b.add(layer.Delete, key, nil)
	}
}

// DeleteRange removes every key in [lower, upper). If it overlaps a Set of this batch, the later of the
// two calls wins.
func (b *Batch) DeleteRange(lower, upper []byte) {
	if b.checkKey(lower) && b.checkKey(upper) {
		b.noteRemoval(lower)
		b.add(layer.DeleteRange, lower, upper)
	}
}

// noteRemoval notes for BulkDeletions that the batch removes keys from the table of key.
func (b *Batch) noteRemoval(key []byte) {
	if slices.Contains(b.s.background.bulky, key[0]) {
		b.bulkDeletions++
	}
}

// StandIn marks the store permanently as one that has a position without the data of that position. It is for the fill of Create.
func (b *Batch) StandIn() { b.s.positionKey = standInKey }

// Len returns the size of the batch in bytes.
func (b *Batch) Len() int { return len(*b.writes) }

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
	if err := s.awaitRoom(*b.writes); err != nil {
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
	if limit := layer.MaxBytes - mostFlushBytes; b.Len() > limit {
		return fmt.Errorf("the limit of a batch is %d bytes", limit)
	}
	if b.vacated != nil {
		s.erasure.waiting.add(*b.vacated)
		*b.writes = s.erasure.publish(*b.writes)
	}
	s.applyLocked(b, pos)
	if b.Len() > 0 {
		s.reclaimed.Store(false)
	}
	s.bulkDeletions.Add(b.bulkDeletions)
	s.metrics.committed.Add(float64(b.Len()))
	unflushed := int64(s.write.layer.Bytes())
	s.background.unflushed.Store(unflushed)
	if unflushed >= s.background.limit {
		return s.startFlushLocked()
	}
	return s.noteFlushLocked()
}

// applyLocked announces a batch, and then makes it visible. REQUIRES: write held.
func (s *Store) applyLocked(b *Batch, pos Position) {
	// A revision is the applied index plus the number of commits since Open that have left the index as it was.
	next := moment{revision: s.write.moment.revision + max(pos.Applied.Index-s.Position().Applied.Index, 1)}
	if !s.IsStandIn() {
		next.position = pos
	}
	s.derived.announce(next.revision, *b.writes)
	b.add(layer.Set, s.positionKey, EncodePosition(pos))
	s.write.layer.Write(*b.writes)
	s.write.moment = next
	s.heads.publish(s.write.layer.Version(), next)
	s.position.Store(&pos)
}

// Close releases the batch. Uncommitted writes are dropped.
func (b *Batch) Close() error {
	if b.writes != nil && cap(*b.writes) <= bufferBytes {
		*b.writes = (*b.writes)[:0]
		buffers.Put(b.writes)
	}
	b.writes = nil
	return nil
}
