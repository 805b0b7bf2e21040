package apply

import (
	"math"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// The first change after an idle stretch of the log stores the position of the previous change. If the log is
// later truncated within that stretch, or starts there after a snapshot, the state can still prove that a
// change feed consumer has missed nothing.

const (
	// nextChange is the index under which the newest change is stored.
	nextChange = math.MaxInt64
	// quietMillis is the minimum gap between adjacent entries that counts as an idle stretch.
	quietMillis = 1000
)

// QuietSince returns a position such that the log has no changes after it, up to and including index. The
// result is zero if no such position is known, and may be beyond index.
func QuietSince(view *state.View, index uint64) (since entity.Place, err error) {
	it := view.Iter(entity.QuietKey(index+1), entity.QuietKey(nextChange+1))
	defer closing.Into(&err, it)
	if !it.First() {
		return entity.Place{}, nil
	}
	return entity.DecodePlace(it.Value())
}

// noteChange records that change feeds may show the current record. REQUIRES: the record is not counted yet.
func (w *writer) noteChange() {
	if !w.m.features.Has(ident.CapApplied) {
		return
	}

	distance := w.id.Index - w.m.lastChange.Index
	if distance > 1 || distance == 1 && w.paused {
		w.batch.Set(entity.QuietKey(w.id.Index), w.m.lastChange.Encode())
	}
	w.m.lastChange = entity.Place{Index: w.id.Index, Record: w.changes}
}

// isInternal reports whether the current record is hidden from all change feeds. False negatives are safe.
func isInternal(r command.Records) bool {
	switch r.Kind() {
	case command.RecordIndex, command.RecordSweep, command.RecordCentres, command.RecordOutboxForget,
		command.RecordEvent, command.RecordEventTrim, command.RecordEventForget:
		return true
	case command.RecordItem, command.RecordDelete, command.RecordWithdraw:
		collection, _ := r.Subject()
		return strings.HasPrefix(collection, api.ReservedPrefix)
	case command.RecordCollection:
		return strings.HasPrefix(r.Collection().Name, api.ReservedPrefix)
	}
	return false
}
