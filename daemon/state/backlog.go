package state

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/state/layer"
)

// maxErased is the maximum number of ranges queued for CompactVacated. Beyond it, the ranges are widened to
// whole tables.
const maxErased = 1 << 12

// These keys are local to a replica: they are excluded from digests, and earlier releases ignore them.
// Snapshots and backups include them.
var (
	// erasingKey holds the tables with an unfinished erasure, one byte each. It does not hold the ranges, which contain erased data.
	erasingKey = []byte{table, 'e'}
	// erasingSinceKey holds backlog.since (u64, little-endian), and one more byte if the backlog is urgent.
	erasingSinceKey = []byte{table, 'w'}
)

// backlog describes deleted keys that may still be present in files on disk.
type backlog struct {
	ranges []piece
	tables []byte      // the tables that contain the ranges
	urgent bool        // a range is from Batch.Vacate
	since  ident.Stamp // time of the first Batch.Erase range, or 0 if there is none
	index  uint64      // no entry before this one has called Batch.Erase
}

// Vacate records that [lower, upper) is empty after this batch, so that CompactVacated erases the deleted
// keys from disk. The range must lie within one table. The batch retains both slices.
func (b *Batch) Vacate(lower, upper []byte) { b.Erase(lower, upper, 0) }

// Erase is like Vacate, but for the keys of a user who was deleted at the given stamp. They free little
// space, so their erasure can wait to be batched with others.
func (b *Batch) Erase(lower, upper []byte, deleted ident.Stamp) {
	if b.vacated == nil {
		b.vacated = &backlog{}
	}
	if b.checkKey(lower) {
		b.vacated.add(backlog{ranges: []piece{{lower, upper}}, tables: lower[:1], urgent: deleted == 0, since: deleted, index: b.s.Position().Applied.Index + 1})
	}
}

// Unerased describes the work that is left for CompactVacated.
type Unerased struct {
	Urgent bool      // an erasure is in progress, or would free space after Batch.Vacate
	Since  time.Time // time of the oldest pending Batch.Erase, or zero; survives restarts
	HeldBy string    // api.HeldByRead or api.HeldByDisk, if that blocked the last attempt

	// Retained is the deletion time of the earliest user who is gone from the store and its checkpoints, but
	// may still be in obsolete SSTables that an open view pins. It is zero if there is no such user.
	Retained time.Time
}

// Unerased returns the outstanding erasure work. It does not block.
func (s *Store) Unerased() (u Unerased) {
	pending := cmp.Or(s.erasure.pending.Load(), &backlog{})
	u.Urgent = pending.urgent
	u.HeldBy, _ = s.erasure.heldBy.Load().(string)
	u.Since = pending.firstDeletion()
	u.Retained = s.heads.retainedSince()
	return u
}

// firstDeletion returns b.since as a time, or the zero time if b contains no deleted user.
func (b *backlog) firstDeletion() time.Time {
	if b.since == 0 {
		return time.Time{}
	}
	return time.UnixMilli(b.since.Millis())
}

// add appends later deletions to b.
func (b *backlog) add(later backlog) {
	for _, t := range later.tables {
		if !slices.Contains(b.tables, t) {
			b.tables = append(b.tables, t)
		}
	}
	b.urgent = b.urgent || later.urgent
	if b.since == 0 {
		b.since = later.since
		b.index = later.index
	}

	b.ranges = append(b.ranges, later.ranges...)
	if len(b.ranges) > maxErased {
		b.widen()
	}
}

// widen replaces the ranges with the whole tables that contain them.
func (b *backlog) widen() {
	b.ranges = nil
	for _, t := range b.tables {
		b.ranges = append(b.ranges, piece{[]byte{t}, []byte{t + 1}})
	}
}

// publish updates e.pending, and appends the writes that persist it to w. REQUIRES: Store.write held.
func (e *erasure) publish(w layer.Writes) layer.Writes {
	sum := &backlog{urgent: e.running.ranges != nil}
	for _, b := range []backlog{e.running, e.waiting} {
		b.ranges = nil
		sum.add(b)
	}
	e.pending.Store(sum)

	if sum.tables == nil {
		return w.With(layer.Delete, erasingKey, nil).With(layer.Delete, erasingSinceKey, nil)
	}
	since := binary.LittleEndian.AppendUint64(nil, uint64(sum.since))
	if sum.urgent {
		since = append(since, 1)
	}
	return w.With(layer.Set, erasingKey, sum.tables).With(layer.Set, erasingSinceKey, since)
}

// loadBacklog reads what publish has stored.
func (s *Store) loadBacklog() error {
	tables, _, tablesErr := s.Get(erasingKey)
	since, _, sinceErr := s.Get(erasingSinceKey)
	if err := errors.Join(tablesErr, sinceErr); err != nil || len(tables) == 0 {
		return err
	}

	b := backlog{tables: tables, urgent: len(since) != 8, since: s.Position().Stamp} // Earlier releases stored only the tables.
	if len(since) >= 8 {
		b.since = ident.Stamp(binary.LittleEndian.Uint64(since))
	}
	b.widen()
	s.erasure.waiting = b
	s.erasure.publish(nil)
	return nil
}
