// Package history keeps a member's events on disk, so that the incident timeline survives restarts.
//
// Events are appended to a file, which replaces its predecessor when it reaches FileBytes. A third file holds a
// small checkpoint that is overwritten in place. Every line of these files has the form
//
//	CRC32C in eight hex digits, a space, a JSON object
//
// The history is a diagnostic aid, so nothing else ever waits for it or fails because of it. All I/O happens on
// its own goroutines, and a reader is told which parts are missing.
package history

import (
	"bytes"
	"fmt"

	"github.com/tidaldb/tidal/daemon/base/durable"
)

// FileBytes is the size at which the current file is rotated. It holds about 12,000 events.
const FileBytes = 4 << 20

// appendLine appends payload, which must not contain a newline, to buf as one line.
func appendLine(buf, payload []byte) []byte {
	return fmt.Appendf(buf, "%08x %s\n", durable.Checksum(payload), payload)
}

// parseLine returns line's payload, or nil if the line is corrupt.
func parseLine(line []byte) []byte {
	checksum, payload, _ := bytes.Cut(bytes.TrimSuffix(line, []byte("\n")), []byte(" "))
	if string(checksum) != fmt.Sprintf("%08x", durable.Checksum(payload)) {
		return nil
	}
	return payload
}
