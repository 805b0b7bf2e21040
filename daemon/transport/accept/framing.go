package accept

import (
	"bytes"
	"net/http"
	"strconv"
	"sync/atomic"

	"github.com/tidaldb/tidal/daemon/api"
)

// framing finds requests that have both Content-Length and Transfer-Encoding. A proxy that believes the first sees
// other requests in the same bytes than a server that believes the second (request smuggling, RFC 9112 section
// 11.2). net/http accepts them and removes the length before a handler runs, so this reads the headers on the way.
//
// It is used by one goroutine at a time, except for ambiguous.
type framing struct {
	next      nextLine
	line      []byte // the beginning of a line, until its end arrives; net/http limits lines
	skip      uint64 // bytes until the next line: the rest of a body or of a chunk
	length    uint64 // Content-Length of this header
	hasLength bool
	chunked   bool

	// ambiguous is true once the connection has had such a request, or one that this type cannot follow.
	ambiguous atomic.Bool
}

// nextLine is what the next line of a connection belongs to.
type nextLine int

const (
	inHeader nextLine = iota
	inChunks          // the line has the size of a chunk
	inTrailer
)

// read follows the next bytes of the connection.
func (f *framing) read(b []byte) {
	for len(b) > 0 && !f.ambiguous.Load() {
		if f.skip > 0 {
			n := min(f.skip, uint64(len(b)))
			f.skip, b = f.skip-n, b[n:]
			continue
		}
		line, after, ended := bytes.Cut(b, []byte("\n"))
		if !ended {
			f.line = append(f.line, line...)
			return
		}
		if len(f.line) > 0 {
			line = append(f.line, line...)
			f.line = f.line[:0]
		}
		f.endLine(bytes.TrimSuffix(line, []byte("\r")))
		b = after
	}
}

func (f *framing) endLine(line []byte) {
	switch {
	case f.next == inChunks:
		size, _, _ := bytes.Cut(line, []byte(";"))
		n, err := strconv.ParseUint(string(bytes.TrimSpace(size)), 16, 63)
		if f.skip = n + uint64(len("\r\n")); n == 0 {
			f.skip, f.next = 0, inTrailer
		}
		f.ambiguous.Store(err != nil)
	case len(line) > 0 && f.next == inHeader:
		name, value, _ := bytes.Cut(line, []byte(":"))
		switch {
		case bytes.EqualFold(name, []byte("Content-Length")):
			n, err := strconv.ParseUint(string(bytes.TrimSpace(value)), 10, 63)
			f.length, f.hasLength = n, true
			f.ambiguous.Store(err != nil)
		case bytes.EqualFold(name, []byte("Transfer-Encoding")):
			f.chunked = true
		}
	case len(line) == 0 && f.next == inTrailer:
		f.next = inHeader
	case len(line) == 0: // the end of a header
		f.ambiguous.Store(f.chunked && f.hasLength)
		if f.skip = f.length; f.chunked {
			f.next = inChunks
		}
		f.length, f.hasLength, f.chunked = 0, false, false
	}
}

// CheckFraming refuses a request whose end is ambiguous, and closes its connection.
func CheckFraming(w http.ResponseWriter, r *http.Request) error {
	if s := stateOf(r); s == nil || !s.framing.ambiguous.Load() {
		return nil
	}
	w.Header().Set("Connection", "close")
	return api.NewProblem(api.CodeBadRequest, "a request has either Content-Length or Transfer-Encoding, not both")
}
