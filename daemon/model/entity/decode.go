package entity

import (
	"encoding/binary"

	"github.com/tidaldb/tidal/daemon/fields"
)

// FormatError reports a record or a key that cannot be decoded: truncated, of an unknown version, or invalid.
type FormatError struct {
	Record string // collection, item, row, …
	Detail string
}

func (e *FormatError) Error() string { return e.Record + " record: " + e.Detail }

func appendUvarint(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n)) }

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// finish returns the result of d.End as a *FormatError.
func finish(d *fields.Reader, record string) error {
	if err := d.End(); err != nil {
		return &FormatError{Record: record, Detail: err.Error()}
	}
	return nil
}

// Getter reads values of a state. *state.View implements it.
type Getter interface {
	Get(key []byte) (value []byte, ok bool, err error)
}

// lookUp decodes the record under key. It returns the zero value if there is none.
func lookUp[T any](state Getter, key []byte, decode func([]byte) (T, error)) (zero T, err error) {
	record, ok, err := state.Get(key)
	if !ok || err != nil {
		return zero, err
	}
	return decode(record)
}
