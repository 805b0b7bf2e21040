package command

import "encoding/binary"

// DeleteCollection deletes a collection with all its data, if it exists. DefaultCollection is made again at once, with the settings
// that it has in a new cluster.
//
//	delete collection 22 | collection |
type DeleteCollection struct {
	Name string // empty is DefaultCollection; decoding always gives a name
}

// Sweep makes members remove keys of deleted collections, at most Most of them. Like Index, it takes effect before the other records
// of its entry; if an entry has several, only the largest number counts.
//
//	sweep 23 | most uvarint, not 0 |
type Sweep struct{ Most uint64 }

// Amend replaces the schema of a collection that exists.
//
//	amend 24 | version uvarint | at svarint, Unix ms | reweigh u8 | as collection, without its kind |
type Amend struct {
	Collection Collection // Sharded is not stored
	// Version is that of the schema from which the new one was computed. If the collection has another one, the record is refused
	// with CodeSchemaChanged. 0: it applies to any.
	Version uint64
	// Reweigh lets the half-life and the weights change although there are signals, see entity.Collection.Reweigh.
	Reweigh bool
	// At is the Unix time in milliseconds of that change, if it is copied from another cluster; 0 means the stamp of the entry.
	At int64
}

// CodeSchemaChanged refuses an Amend whose Version is outdated. No client sees this code, because the leader computes the schema again.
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
