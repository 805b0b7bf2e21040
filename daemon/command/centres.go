package command

// Centres replaces the centroids of a replicated collection's inverted file (IVF) index, which partitions its
// embeddings into lists.
type Centres struct {
	Collection string // empty is DefaultCollection; decoding always gives a name
	Data       []byte // see vector.DecodeCentres; empty removes the centroids
}

func (c Centres) append(b []byte) []byte {
	return appendText(appendCollection(append(b, byte(RecordCentres)), c.Collection), c.Data)
}

// Centres returns the current record.
func (r *Records) Centres() Centres {
	r.unread = false
	return r.d.centres()
}

func (d *decoder) centres() Centres { return Centres{Collection: d.collection(), Data: d.Bytes()} }
