package apply

import (
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// moveToNote moves the details of the record that is about to be stored under key into its note, if the log uses notes. An entry
// that activates a capability begins a batch, so all records of a batch are treated alike.
func (t *txn) moveToNote(key []byte, details entity.Details) {
	if len(details) > 0 && t.m.features.Has(ident.CapNotes) {
		t.batch.Set(entity.NoteKey(key), details.Extract())
	}
}
