package datadir

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/base/durable"
)

const (
	// operationsName names the results of the operations that this member ran.
	operationsName = "operations"
	// maxOperationsBytes bounds the file. At the most operations that are kept, it has about 500 KiB.
	maxOperationsBytes = durable.EnvelopeBytes + 64<<20
)

// operationsFormat is the envelope around the JSON that package ops writes. Fields are only added to it.
func operationsFormat() durable.Format { return durable.Format{Magic: "tidalOPS", Version: 1} }

// Operations returns what KeepOperations stored last, or nil. Errors: *durable.CorruptError, *durable.VersionError,
// and those of the disk.
func (d *Dir) Operations() ([]byte, error) {
	content, ok, err := maybeRead(d.path, operationsName, maxOperationsBytes)
	if err != nil || !ok {
		return nil, err
	}
	return operationsFormat().Decode(operationsName, content)
}

// KeepOperations replaces the stored operations. If it fails, the other files of the directory can still be written:
// no guarantee to another member depends on this one.
func (d *Dir) KeepOperations(book []byte) error {
	if len(book) > maxOperationsBytes-durable.EnvelopeBytes {
		return fmt.Errorf("keep operations: %d bytes, at most %d", len(book), maxOperationsBytes-durable.EnvelopeBytes)
	}
	return d.replace(operationsName, operationsFormat().Encode(book))
}
