package state

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/state/layer"
)

// A deleted key can remain in Pebble's files in three forms: as the key-value pair, as its tombstone, and in
// the manifest if it was ever a file's first or last key. CompactVacated removes all three.

const (
	// maxRewrites limits how often an erasure rewrites bottom-level files. In a busy store, they keep
	// receiving unrelated tombstones.
	maxRewrites = 2
	// maxRotationFlushes limits the flushes that one CompactVacated call performs to force a manifest
	// rotation.
	maxRotationFlushes = 32

	manifestPrefix = "MANIFEST-"
)

// ErrNoRoomToErase is returned if there is not enough disk space for an erasure's compactions.
var ErrNoRoomToErase = api.NewError(api.CodeDiskFull, "the disk has no room to erase deleted users from the files; free some space")

// erasure is the progress of CompactVacated.
type erasure struct {
	// Store.write guards changes to these fields. Only the holder of turn changes running.
	waiting backlog // queued for the next erasure
	running backlog // being erased now
	// pending is the union of waiting and running, without the ranges.
	pending atomic.Pointer[backlog]

	turn     chan struct{} // semaphore held while erasing or reclaiming; guards the rest of this group
	left     []piece       // ranges still to be compacted
	flushed  uint64        // Snapshots below this sequence number keep the keys in left alive.
	rewrites int
	tainted  string // the path of a manifest that may contain erased keys

	manifest atomic.Value // the path of the current manifest
	copying  sync.Mutex   // held while a checkpoint reads the manifest
	done     atomic.Uint64
	heldBy   atomic.Value // see Unerased
}

// Erasures counts the erasures that CompactVacated has finished since Open. An earlier checkpoint may contain their keys.
func (s *Store) Erasures() uint64 { return s.erasure.done.Load() }

// CompactVacated physically erases the deleted keys in the ranges passed to Batch.Vacate and Batch.Erase from
// all of the store's files, which also frees their space. Pebble alone would only do so once enough new data
// had arrived.
//
// Compactions need disk space, so each call does what it can without waiting, and the next call continues.
// Ranges added in the meantime are batched into the next erasure. An erasure that was interrupted by a
// restart starts over on the whole of the affected tables. Open views keep their contents and pin the
// obsolete files; see Unerased.Retained.
func (s *Store) CompactVacated(ctx context.Context) error {
	return s.inTurn(ctx, func() error { return s.erase(ctx) })
}

// EraseThrough immediately erases everything that Batch.Erase recorded up to the given applied index, so that
// later checkpoints do not contain it. If done is false, the erasure is waiting for a flush, a compaction or
// disk space pinned by a view, and the caller should retry. It returns ErrNoRoomToErase if the disk is too
// full.
func (s *Store) EraseThrough(ctx context.Context, index uint64) (done bool, err error) {
	erased := func() bool {
		pending := s.erasure.pending.Load()
		return pending == nil || pending.since == 0 || pending.index > index
	}
	if erased() {
		return true, nil
	}

	defer s.background.hurry()()
	err = s.inTurn(ctx, func() error {
		if erased() {
			return nil
		}
		err := s.erase(ctx)
		if err == nil && s.Unerased().HeldBy == api.HeldByDisk {
			return ErrNoRoomToErase
		}
		return err
	})
	return erased(), err
}

// inTurn calls compact while the store is open and no other erasure or Reclaim runs. It does nothing if ctx ends first.
func (s *Store) inTurn(ctx context.Context, compact func() error) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.leave()

	select {
	case s.erasure.turn <- struct{}{}:
	case <-ctx.Done():
		return nil
	}
	defer func() { <-s.erasure.turn }()

	if err := compact(); err != nil {
		return fmt.Errorf("remove deleted data from %s: %w", s.dir, err)
	}
	return nil
}

func (s *Store) erase(ctx context.Context) error {
	e := &s.erasure
	var heldBy string
	defer func() { e.heldBy.Store(heldBy) }()

	if e.running.ranges == nil {
		s.write.Lock()
		e.running, e.waiting = e.waiting, e.running
		e.publish(nil)
		s.write.Unlock()
		if e.running.ranges == nil {
			return nil
		}
		e.left, e.rewrites = e.running.ranges, 0
		if err := s.flushErased(nil); err != nil {
			return err
		}
	}
	for e.left != nil {
		detached, err := s.heads.detachEarlier(e.running.firstDeletion())
		if err != nil {
			return err
		}
		if uint64(pebbleOf(s).Metrics().Snapshots.EarliestSeqNum) < e.flushed { // Another flush is about to replace the newest base.
			return nil
		}

		complete, err := s.compactLeft(ctx)
		if err != nil || ctx.Err() != nil || s.closing() {
			return err
		}
		if !complete && detached { // The SSTables pinned by the views may be using the space that is needed.
			s.RequestRoom()
			heldBy = api.HeldByRead
			return nil
		}
		if !complete {
			heldBy = api.HeldByDisk
			return nil
		}
	}
	// Pebble only rotates its manifest once the edits in it outnumber the files, so add edits by flushing.
	for n := 0; e.manifest.Load() == e.tainted; n++ {
		if n == maxRotationFlushes || s.sublevels() >= urgentSublevels {
			return nil
		}
		if err := s.flushErased([][]byte{erasingKey}); err != nil {
			return err
		}
	}
	if err := s.removeOldManifests(); err != nil {
		return err
	}
	s.write.Lock()
	defer s.write.Unlock()
	e.done.Add(1)
	e.running = backlog{}
	s.write.layer.Write(e.publish(nil))
	return nil
}

// compactLeft pushes the erasure's tombstones down to the bottom level, where a compaction drops them. They
// survive if Pebble moved their file instead of rewriting it, or compacted them earlier while a view still
// needed them. Pebble only rewrites a bottom-level file when a newer key overlaps it, so compactLeft writes
// such a key for each of these files, and leaves the rewrite to the next call.
func (s *Store) compactLeft(ctx context.Context) (complete bool, err error) {
	e := &s.erasure
	s.removeObsolete(ctx) // A recently closed view may have pinned space that the compactions need.
	levels, err := pebbleOf(s).SSTables()
	if err != nil {
		return false, err
	}
	complete, err = s.compactPieces(ctx, piecesOf(levels[len(levels)-1]), func(p piece) bool {
		return slices.ContainsFunc(e.left, p.meets)
	})
	if err != nil || !complete {
		return false, err
	}
	levels, err = pebbleOf(s).SSTables(pebble.WithProperties())
	if err != nil {
		return false, err
	}
	var keys [][]byte
	e.left = nil
	for _, t := range levels[len(levels)-1] {
		p := rangeOf(t)
		if e.rewrites < maxRewrites && t.Properties.NumDeletions > 0 && slices.ContainsFunc(e.running.ranges, p.meets) {
			keys, e.left = append(keys, p.first), append(e.left, p)
		}
	}
	e.rewrites++
	if keys != nil {
		return true, s.flushErased(keys)
	}
	e.tainted = e.manifest.Load().(string)
	if s.obsolete != nil || !s.manifestHas(e.tainted, e.running.ranges) { // In the foreground, Pebble keeps its manifest.
		e.tainted = ""
	}
	return true, nil
}

// flushErased rewrites keys with their current values, which is invisible to views, and then flushes.
func (s *Store) flushErased(keys [][]byte) error {
	for _, key := range keys {
		s.write.Lock()
		value, exists, err := s.Get(key)
		if exists {
			s.write.layer.Write(layer.Writes{}.With(layer.Set, key, value))
		} else if err == nil {
			s.write.layer.Write(layer.Writes{}.With(layer.Delete, key, nil))
		}
		s.write.Unlock()
		if err != nil {
			return err
		}
	}
	if err := s.flush(); err != nil {
		return err
	}
	levels, err := pebbleOf(s).SSTables()
	for _, t := range slices.Concat(levels...) {
		s.erasure.flushed = max(s.erasure.flushed, uint64(t.LargestSeqNum)+1)
	}
	return err
}

// manifestHas reports whether a manifest may contain a key that begins with the lower bound of one of the ranges.
func (s *Store) manifestHas(path string, ranges []piece) bool {
	f, err := s.fs.Open(path)
	if err != nil {
		return true
	}
	defer func() { _ = f.Close() }()
	for records := record.NewReader(f, 0); ; {
		r, err := records.Next()
		if err != nil {
			return !errors.Is(err, io.EOF)
		}
		edit, err := io.ReadAll(r)
		if err != nil || slices.ContainsFunc(ranges, func(p piece) bool { return bytes.Contains(edit, p.first) }) {
			return true
		}
	}
}

// removeOldManifests removes every manifest older than the current one. Pebble would otherwise keep the
// previous one.
func (s *Store) removeOldManifests() error {
	s.erasure.copying.Lock()
	defer s.erasure.copying.Unlock()
	current := s.fs.PathBase(s.erasure.manifest.Load().(string))
	names, err := s.fs.List(s.dir)
	if err := errors.Join(err, s.fuse.error()); err != nil { // After a failure, the marker on disk may still point to an older manifest.
		return err
	}
	for _, name := range names {
		if strings.HasPrefix(name, manifestPrefix) && (len(name) < len(current) || len(name) == len(current) && name < current) {
			err := s.fs.Remove(s.fs.PathJoin(s.dir, name))
			if err != nil && !errors.Is(err, fs.ErrNotExist) { // Pebble removes old manifests too.
				return err
			}
		}
	}
	return durable.SyncDir(s.fs, s.dir)
}
