package apply

import (
	"math"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/closing"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/state"
)

// A change that ends a quiet stretch of the log stores the place of the change before it. If the log is later cut within that
// stretch, or begins there after a snapshot, the state still shows which readers of change feeds have missed nothing.

const (
	// nextChange is the index under which the newest change is stored.
	nextChange = math.MaxInt64
	// quietMillis is the time between two adjacent entries from which they have a quiet stretch between them.
	quietMillis = 1000
)

// QuietSince returns a place after which the log had no change up to and including the entry at index. It is zero if none is
// known, and it may be after that entry.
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

// isInternal reports whether the current record is one that no change feed shows. A wrong false is safe.
func isInternal(r command.Records) bool {
	switch r.Kind() {
	case command.RecordIndex, command.RecordSweep, command.RecordCentres, command.RecordOutboxForget,
		command.RecordEvent, command.RecordEventTrim, command.RecordEventForget:
		return true
	case command.RecordItem, command.RecordDelete:
		collection, _ := r.Subject()
		return strings.HasPrefix(collection, api.ReservedPrefix)
	case command.RecordCollection:
		return strings.HasPrefix(r.Collection().Name, api.ReservedPrefix)
	}
	return false
}
