package apply

import (
	"errors"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// A kind that is added to the decoder and forgotten in a dispatch must stop the replica or the copy. The record here has the
// body of a collection, so a dispatch that took it for one would succeed.
func TestDispatch_FailsOnAnUnknownKind(t *testing.T) {
	t.Parallel()
	write := command.EncodeWrite(command.Write{Records: []command.Record{command.Collection{Name: "new", Schema: entity.DefaultCollection().Schema}}})
	const kindAt = 2 // after the flags and the count
	if write[kindAt] != byte(command.RecordCollection) {
		t.Fatalf("the write begins with %x", write[:kindAt+1])
	}
	write[kindAt] = 99
	for name, dispatch := range map[string]func(*writer, command.Records) error{
		"replica": func(w *writer, r command.Records) error {
			_, err := w.change(&r)
			return err
		},
		"copy": func(w *writer, r command.Records) error { return w.effect(r, false) },
	} {
		records := command.MakeRecords(write)
		records.Next()
		m := &Machine{collections: Schemas{}, MaxCollections: 1}
		err := dispatch(&writer{txn: &txn{m: m}}, records)
		if err == nil || len(m.collections) != 0 {
			t.Errorf("%s: error %v and %d collections, want an error and none", name, err, len(m.collections))
		}
		if _, commits := errors.AsType[*command.UnknownKindError](err); commits {
			t.Errorf("%s: after %v, Apply would commit a part of the entry", name, err)
		}
	}
}
