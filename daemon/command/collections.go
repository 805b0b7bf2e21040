package command

import "encoding/binary"

// DeleteCollection deletes a collection and all its data, if it exists. DefaultCollection is immediately
// recreated with its initial settings.
//
//	delete collection 22 | collection |
type DeleteCollection struct {
	Name string // empty is DefaultCollection; decoding always gives a name
}

// Sweep garbage-collects up to Most keys of deleted collections. Like Index, it takes effect before the other
// records in its entry. If an entry contains several, only the largest applies.
//
//	sweep 23 | most uvarint, not 0 |
type Sweep struct{ Most uint64 }

// Amend replaces the schema of a collection that exists.
//
//	amend 24 | version uvarint | at svarint, Unix ms | reweigh u8 | as collection, without its kind |
type Amend struct {
	Collection Collection // Sharded is not stored
	// Version is the schema version that the new schema was derived from, which makes the change a
	// compare-and-swap. If the collection's version differs, the record is rejected with CodeSchemaChanged.
	// Zero matches any version.
	Version uint64
	// Reweigh allows the half-life and weights to change even if the collection has signals. See
	// entity.Collection.Reweigh.
	Reweigh bool
	// At is when the change originally happened, in Unix milliseconds, if it is copied from another cluster.
	// Zero means the entry's stamp.
	At int64
}

// CodeSchemaChanged rejects an Amend whose Version is outdated. Clients never see this code, because the
// leader recomputes the schema and retries.
const CodeSchemaChanged = "schema_changed"

func (x DeleteCollection) append(b []byte) []byte {
	return appendCollection(append(b, byte(RecordDeleteCollection)), x.Name)
}

func (x Sweep) append(b []byte) []byte {
	return binary.AppendUvarint(append(b, byte(RecordSweep)), x.Most)
}

func (x Amend) append(b []byte) []byte {
	b = binary.AppendVarint(binary.AppendUvarint(append(b, byte(RecordAmend)), x.Version), x.At)
	var reweigh byte
	if x.Reweigh {
		reweigh = 1
	}
	return append(append(b, reweigh), x.Collection.append(nil)[1:]...)
}

// DeleteCollection returns the current record.
func (r *Records) DeleteCollection() DeleteCollection {
	r.unread = false
	return DeleteCollection{Name: r.d.collection()}
}

// Amend returns the current record.
func (r *Records) Amend() Amend {
	r.unread = false
	return r.d.amend()
}

func (d *decoder) readSweep() Sweep {
	x := Sweep{Most: d.Uvarint()}
	if x.Most == 0 {
		d.Failf("a sweep of no keys")
	}
	return x
}

func (d *decoder) amend() Amend {
	x := Amend{Version: d.Uvarint(), At: d.Varint()}
	reweigh := d.U8()
	if reweigh > 1 {
		d.Failf("flag %d of an amendment", reweigh)
	}
	x.Reweigh, x.Collection = reweigh == 1, d.schema()
	return x
}
