package accept

import (
	"io"
	"net/http"
	"sync"
)

// maxCoalescedBytes is the largest body that is coalesced. Copying a larger one costs more than a system call.
const maxCoalescedBytes = 64 << 10

// coalesceBuffers holds the buffers of coalescers, so that an idle connection has none.
var coalesceBuffers = sync.Pool{New: func() any { return new([]byte) }}

// coalescer sends a response in one write. net/http has a 4 KiB buffer, so it takes two for a typical page of
// results, and the second costs about a tenth of the CPU time of a feed request.
type coalescer struct {
	bodyBytes int     // the size of the body that the next write begins; 0 if unknown
	held      *[]byte // the first write, until the second arrives
}

// ExpectBody announces that the response to r has a body of the given size. The caller must not have written
// any of the response yet, and must then write all of it without waiting for the client.
func ExpectBody(r *http.Request, bytes int) {
	sendsBody := r.Method != http.MethodHead
	if s := stateOf(r); s != nil && sendsBody && bytes <= maxCoalescedBytes {
		s.coalescer.bodyBytes = bytes
	}
}

// write writes b to conn, unless the rest of the response is certain to follow.
func (c *coalescer) write(conn io.Writer, b []byte) (int, error) {
	isIncomplete := len(b) < c.bodyBytes
	c.bodyBytes = 0
	if isIncomplete && c.held == nil {
		c.held = coalesceBuffers.Get().(*[]byte)
		*c.held = append((*c.held)[:0], b...)
		return len(b), nil
	}
	if c.held == nil {
		return conn.Write(b)
	}

	buffer := c.held
	c.held = nil
	defer coalesceBuffers.Put(buffer)

	heldBytes := len(*buffer)
	*buffer = append(*buffer, b...)
	n, err := conn.Write(*buffer)
	return max(n-heldBytes, 0), err
}
