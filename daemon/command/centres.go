package command

// Centres replaces the centres by which searches divide the embeddings of a replicated collection into lists.
type Centres struct {
	Collection string // empty is DefaultCollection; decoding always gives a name
	Data       []byte // see vector.DecodeCentres; empty: the collection has no centres from now on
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
