package entity

import "github.com/tidaldb/tidal/daemon/fields"

// A note holds the error messages for the rejections in a receipt or source. Other versions may word them
// differently, so notes are not part of the digest and no decision depends on them. A note's key is the note
// table's byte followed by the record's key. Notes require the notes capability.
//
//	| detail text … |  one for each rejection in the record, in order

// NoteKey returns the note key for the receipt or source stored under key.
func NoteKey(key []byte) []byte { return append([]byte{tableNote}, key...) }

// NoteBounds returns the half-open range of note keys for the records in [lower, upper).
func NoteBounds(lower, upper []byte) ([]byte, []byte) { return NoteKey(lower), NoteKey(upper) }

// Details holds pointers to the rejection messages in one record.
type Details []*string

// Details returns pointers to r's rejection messages.
func (r *Receipt) Details() (d Details) {
	for i := range r.Refused {
		d = append(d, &r.Refused[i].Detail)
	}
	return d
}

// Details returns pointers to the messages of s's latest rejections.
func (s *Source) Details() (d Details) {
	for i := range s.Latest {
		d = append(d, &s.Latest[i].Detail)
	}
	return d
}

// Extract clears the messages and returns them encoded as a note, which is empty if d is.
func (d Details) Extract() (note []byte) {
	for _, detail := range d {
		note = appendText(note, *detail)
		*detail = ""
	}
	return note
}

// Restore fills in the details from the note for the record under key, which it reads with get. A record
// without a note, such as one written before the notes capability, keeps its own details.
func (d Details) Restore(key []byte, get func(key []byte) ([]byte, bool, error)) error {
	if len(d) == 0 {
		return nil
	}
	note, ok, err := get(NoteKey(key))
	if err != nil || !ok {
		return err
	}
	r := fields.MakeReader(note)
	for _, detail := range d {
		*detail = r.Text()
	}
	return finish(&r, "note")
}
