package state

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/state/layer"
)

// maxErased bounds the ranges that wait for CompactVacated. Beyond it, whole tables take their place.
const maxErased = 1 << 12

// These keys are local: they are in no digest, and earlier releases ignore them. Snapshots and backups include them.
var (
	// erasingKey holds the tables with an unfinished erasure, one byte each. It does not hold the ranges, which contain erased data.
	erasingKey = []byte{table, 'e'}
	// erasingSinceKey holds backlog.since (u64, little-endian), and one more byte if the backlog is urgent.
	erasingSinceKey = []byte{table, 'w'}
)

// backlog describes deleted keys that the files may still have.
type backlog struct {
	ranges []piece
	tables []byte      // of the ranges
	urgent bool        // a range is from Batch.Vacate
	since  ident.Stamp // of the first range from Batch.Erase; 0: there is none
	index  uint64      // no entry before this one has called Batch.Erase
}

// Vacate notes that no key in [lower, upper) exists after this batch, so that CompactVacated erases the former keys from the files. The
// range lies within one table. The batch keeps both slices.
func (b *Batch) Vacate(lower, upper []byte) { b.Erase(lower, upper, 0) }

// Erase is Vacate for the few keys of a user who was deleted at a stamp. They free little space, so their erasure can wait for others.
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
	Urgent bool      // an erasure is under way, or would free the space of Batch.Vacate
	Since  time.Time // of the first deletion that Batch.Erase has noted, also before a restart; zero: there is none
	HeldBy string    // api.HeldByRead or api.HeldByDisk, if that has stopped the last attempt

	// Retained is the time of the first deletion of a user who may still be in the replaced tables that an open view keeps, although
	// the store and its checkpoints lack the user. Zero: there is none.
	Retained time.Time
}

// Unerased does not block.
func (s *Store) Unerased() (u Unerased) {
	pending := cmp.Or(s.erasure.pending.Load(), &backlog{})
	u.Urgent = pending.urgent
	u.HeldBy, _ = s.erasure.heldBy.Load().(string)
	u.Since = pending.firstDeletion()
	u.Retained = s.heads.retainedSince()
	return u
}

// firstDeletion returns since as a time; zero: b has no deleted user.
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

// widen replaces the ranges by their whole tables.
func (b *backlog) widen() {
	b.ranges = nil
	for _, t := range b.tables {
		b.ranges = append(b.ranges, piece{[]byte{t}, []byte{t + 1}})
	}
}

// publish updates pending, and appends the writes that store it. REQUIRES: Store.write held.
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

	b := backlog{tables: tables, urgent: len(since) != 8, since: s.Position().Stamp} // Earlier releases have stored only the tables.
	if len(since) >= 8 {
		b.since = ident.Stamp(binary.LittleEndian.Uint64(since))
	}
	b.widen()
	s.erasure.waiting = b
	s.erasure.publish(nil)
	return nil
}
