package entity

import "github.com/tidaldb/tidal/daemon/fields"

// A note has the details of the refusals in a receipt or a source. Details are prose, which another version may word differently,
// so notes are not part of the digest and no decision depends on them. Their key is that of the record after the byte of their
// own table. They need the capability notes.
//
//	| detail text … |     one for each refusal of the record, in its order

// NoteKey returns the key of the note of the receipt or source under key.
func NoteKey(key []byte) []byte { return append([]byte{tableNote}, key...) }

// NoteBounds returns the half-open range of the notes of the records in [lower, upper).
func NoteBounds(lower, upper []byte) ([]byte, []byte) { return NoteKey(lower), NoteKey(upper) }

// Details points to the details of the refusals in one record.
type Details []*string

// Details returns the details of the refusals of r.
func (r *Receipt) Details() (d Details) {
	for i := range r.Refused {
		d = append(d, &r.Refused[i].Detail)
	}
	return d
}

// Details returns the details of the latest refusals of s.
func (s *Source) Details() (d Details) {
	for i := range s.Latest {
		d = append(d, &s.Latest[i].Detail)
	}
	return d
}

// Extract empties the details, and returns them as a note. The note of no details is empty.
func (d Details) Extract() (note []byte) {
	for _, detail := range d {
		note = appendText(note, *detail)
		*detail = ""
	}
	return note
}

// Restore sets the details from the note of the record under key, which it reads with get. A record without a note, such as one
// from before the capability notes, keeps the details that it has. Errors: those of get, *FormatError.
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
