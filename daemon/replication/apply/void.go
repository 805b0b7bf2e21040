package apply

import (
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// loadVoids reads from which entry on the state has void records: from the next one, if a binary without change feeds
// has applied entries since.
func (m *Machine) loadVoids(view *state.View) error {
	span, err := VoidSpan(view)
	if err != nil {
		return err
	}
	m.voidsAfter = span.After
	m.lastChange, err = QuietSince(view, span.Upto)
	return err
}

// VoidsAfter returns the index after which the state has the void records of every entry. It must not be called while m applies entries.
func (m *Machine) VoidsAfter() uint64 { return m.voidsAfter }

// VoidSpan returns the entries whose void records are in view. Change feeds can read only these entries.
func VoidSpan(view *state.View) (entity.VoidSpan, error) {
	now := view.Position().Applied.Index
	record, ok, err := view.Get(entity.VoidSpanKey())
	if err != nil || !ok {
		return entity.VoidSpan{After: now, Upto: now}, err
	}
	span, err := entity.DecodeVoidSpan(record)
	if err == nil && span.Upto != now {
		span = entity.VoidSpan{After: now, Upto: now}
	}
	return span, err
}

// count counts the next n changes of the current entry: with an effect, or without.
func (t *txn) count(n uint64, effect bool) {
	if !effect {
		t.void.Add(t.changes, n)
	}
	t.changes += n
}

// putVoid writes which changes of an entry had no effect. An entry without such changes needs no record.
func (t *txn) putVoid(index uint64) {
	t.void = append(t.void, t.voidUsers...)
	t.void = append(t.void, t.voidCounts...)
	t.void = append(t.void, t.voidPrivate...)
	if len(t.void) == 0 {
		return
	}
	t.key, t.value = entity.AppendVoidKey(t.key[:0], index), t.void.Append(t.value[:0])
	t.batch.Set(t.key, t.value)
}

// putVoidSpan extends the span of void records to the position after the batch, and deletes those of entries that are
// no longer in the log. A member that installs this state may have a longer log: so the span begins after them.
func (t *txn) putVoidSpan() {
	if t.m.LogFirst != nil {
		if before := min(t.m.LogFirst(), t.pos.Applied.Index) - 1; before > t.m.voidsAfter {
			t.batch.DeleteRange(entity.QuietKey(0), entity.QuietKey(before+1))
			t.batch.DeleteRange(entity.VoidBounds(0, before+1))
			t.m.voidsAfter = before
		}
	}
	t.batch.Set(entity.VoidSpanKey(), entity.VoidSpan{After: t.m.voidsAfter, Upto: t.pos.Applied.Index}.Encode())
	if t.m.lastChange.Index > t.m.pos.Applied.Index {
		t.batch.Set(entity.QuietKey(nextChange), t.m.lastChange.Encode())
	}
}
