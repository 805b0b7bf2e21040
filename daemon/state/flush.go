package state

import (
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/tidaldb/tidal/daemon/state/layer"
)

const (
	// A flush starts when the active layer reaches its limit, which is between flushBytes and mostFlushBytes.
	// Only one flush runs at a time, so at most two layers of data are not on disk yet. This also bounds the
	// log replay at startup.
	flushBytes     = 7 << 20
	mostFlushBytes = 64 << 20
)

// layerLimit returns the layer size that triggers a flush. A larger layer saves writes, flushes and
// compactions, but two of them must fit comfortably in the disk's reserved space.
func layerLimit(cacheBytes int64, diskBytes uint64) int64 {
	return max(min(cacheBytes, int64(diskBytes>>7), mostFlushBytes), flushBytes)
}

// LayerBytes returns how much memory commits may use before they are flushed. Background work uses it to size
// its own buffers.
func (s *Store) LayerBytes() int { return int(s.background.limit) }

// writeOut writes layer l, which ends at m, to Pebble as one batch. It returns when the batch is durable or
// the fuse has blown.
func (s *Store) writeOut(l *layer.Layer, m moment) {
	defer s.headroom.lend()()
	err := s.hand(l)
	if err == nil && s.fuse.error() == nil { // Apply may call Fatalf and then return nil.
		err = s.heads.rebase(snapshotOf(pebbleOf(s)), l.Version(), m)
	}
	var done <-chan struct{}
	if err == nil && s.fuse.error() == nil {
		done, err = pebbleOf(s).AsyncFlush()
	}
	if err != nil {
		s.fuse.blow(err)
	}
	select {
	case <-done:
	case <-s.fuse.blown:
	}
}

// hand applies the net writes of a layer to Pebble. They are sorted, which makes both a memtable and a large batch cheap.
func (s *Store) hand(l *layer.Layer) (err error) {
	b := pebbleOf(s).NewBatchWithSize(l.Bytes() / 4)
	for w := range l.Net() {
		switch w.Op {
		case layer.Set:
			err = b.Set(w.Key, w.Value, nil)
		case layer.Append:
			err = b.Merge(w.Key, w.Value, nil) // Pebble's default merger concatenates.
		case layer.Delete:
			err = b.Delete(w.Key, nil)
		default:
			err = b.DeleteRange(w.Key, w.Value, nil)
		}
		if err != nil {
			return errors.Join(err, b.Close())
		}
	}
	return errors.Join(pebbleOf(s).Apply(b, pebble.NoSync), b.Close())
}

// flush tracks one layer while it is being written to disk.
type flush struct {
	done  chan struct{} // closed when writeOut has returned; the layer is durable only if the fuse is intact afterwards
	index uint64        // applied index that is then durable
}

// FlushedIndex returns an applied index that is durable: after a crash the store's position is there or
// later, so the log must keep every entry after it. It never decreases.
func (s *Store) FlushedIndex() uint64 { return s.flushed.Load() }

// Flush makes every commit durable and returns the new FlushedIndex. Commits continue meanwhile.
func (s *Store) Flush() (uint64, error) {
	if err := s.enter(); err != nil {
		return 0, err
	}
	defer s.leave()
	if err := s.flush(); err != nil {
		return 0, fmt.Errorf("flush state in %s: %w", s.dir, err)
	}
	return s.flushed.Load(), nil
}

func (s *Store) flush() error {
	defer s.background.hurry()()
	begun, err := s.beginFlush()
	if err != nil {
		return err
	}
	select {
	case <-begun.done:
	case <-s.fuse.blown:
	}
	s.write.Lock()
	defer s.write.Unlock()
	// If another flush has begun since, the call that began it has already recorded this one.
	err = s.noteFlushLocked()
	if err == nil && s.obsolete != nil {
		err = s.settleLocked()
	}
	return err
}

func (s *Store) beginFlush() (*flush, error) {
	s.write.Lock()
	defer s.write.Unlock()
	if err := s.startFlushLocked(); err != nil {
		return nil, err
	}
	return s.write.flush, nil
}

// flushLocked flushes while no commit can run. REQUIRES: write held.
func (s *Store) flushLocked() error {
	defer s.background.hurry()()
	if err := s.startFlushLocked(); err != nil {
		return err
	}
	return s.awaitFlushLocked()
}

// startFlushLocked starts a flush once the previous one has finished and compactions have caught up. Apart
// from awaitRoom, this is the only place where commits wait for the disk. REQUIRES: write held.
func (s *Store) startFlushLocked() error {
	defer s.background.hurry()()
	if err := s.awaitFlushLocked(); err != nil {
		return err
	}
	sublevels, tableBytes, err := s.awaitCompactionsLocked()
	if err != nil {
		return err
	}
	s.background.sublevels.Store(sublevels)
	s.background.large.Store(tableBytes+s.background.unflushed.Load() >= flushBytes)
	full, at := s.write.layer, s.write.moment
	begun := &flush{done: make(chan struct{}), index: s.Position().Applied.Index}
	s.write.layer, s.write.flush = layer.New(), begun
	s.write.running.Go(func() {
		defer close(begun.done)
		s.writeOut(full, at)
	})
	if s.obsolete != nil { // In foreground mode, nothing may run concurrently with the caller.
		<-begun.done
	}
	s.background.unflushed.Store(0)
	return nil
}

// awaitCompactionsLocked stalls writes for the duration that throttle returns. It then returns the number of
// L0 sublevels and the total size of all SSTables. REQUIRES: write held.
func (s *Store) awaitCompactionsLocked() (sublevels int32, tableBytes int64, err error) {
	for began := time.Now(); ; {
		m := pebbleOf(s).Metrics()
		left := throttle(m.Levels[0].Sublevels) - time.Since(began)
		if left <= 0 {
			return m.Levels[0].Sublevels, m.Total().TablesSize, nil
		}
		select {
		case <-s.compacted:
		case <-time.After(left):
		case <-s.fuse.blown:
			return 0, 0, s.fuse.error()
		}
	}
}

// sublevels returns the number of L0 sublevels.
func (s *Store) sublevels() int { return int(pebbleOf(s).Metrics().Levels[0].Sublevels) }

// awaitFlushLocked waits for the flush that began last. REQUIRES: write held.
func (s *Store) awaitFlushLocked() error {
	if s.write.flush == nil {
		return s.fuse.error()
	}
	select {
	case <-s.write.flush.done:
	case <-s.fuse.blown:
	}
	if err := s.fuse.error(); err != nil {
		return err // even if the flush is done: the failed operation may have been part of it
	}
	s.flushed.Store(s.write.flush.index)
	s.write.flush = nil
	return nil
}

// noteFlushLocked updates FlushedIndex if the last flush has ended. REQUIRES: write held.
func (s *Store) noteFlushLocked() error {
	if s.write.flush == nil {
		return s.fuse.error()
	}
	select {
	case <-s.write.flush.done:
		return s.awaitFlushLocked()
	default:
		return s.fuse.error()
	}
}
