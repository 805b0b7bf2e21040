package httpd

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// Closing a connection with unread data resets it. Most clients only read after sending their whole body, so
// they would get a broken pipe instead of the response. A member therefore keeps reading after an early
// response (a lingering close, RFC 9112 section 9.6), within these limits.
const (
	lingerBytes = 256 << 20
	lingerTime  = readTimeout
	lingerIdle  = 5 * time.Second

	// discardedBytes is the size below which net/http discards an unread body itself, on a connection that stays open.
	discardedBytes = 256 << 10
)

// mustLinger reports whether a response that leaves the body of r unread needs linger. It may discard a part of the body.
func mustLinger(r *http.Request, rt route) bool {
	if _, ofMember := proxy.CallerOf(r.Context()); ofMember || r.ContentLength == 0 {
		return false
	}
	if r.ContentLength < 0 && !r.Close && rt.maxBody != aStream && r.Header.Get("Expect") == "" {
		_, err := io.CopyN(io.Discard, r.Body, discardedBytes) // after a short body, the connection stays open
		return err == nil
	}
	return r.Close || r.ContentLength < 0 || r.ContentLength >= discardedBytes
}

// linger sends the response that respond writes, and then discards the rest of body, until ctx ends at the latest. The response
// must have a Content-Length, so that it is complete for a client that reads it at once.
func linger(ctx context.Context, w http.ResponseWriter, body io.Reader, respond func()) {
	control := http.NewResponseController(w)
	err := control.EnableFullDuplex() // otherwise net/http waits for a part of the body before it responds
	w.Header().Set("Connection", "close")
	respond()
	if err != nil || control.Flush() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lingerTime)
	defer cancel()
	if err := discard(ctx, body, control); !errors.Is(err, http.ErrBodyReadAfterClose) {
		return
	}

	// Go 1.27 closes the body when a response takes the place of "100 Continue". A client need not wait for that
	// status, though, so the body may be arriving anyway.
	conn, _, err := control.Hijack()
	if err != nil {
		return
	}
	_ = discard(ctx, conn, conn) // The connection is closed in any case.
	_ = conn.Close()
}

// discard reads and drops up to lingerBytes from src, until src ends or stalls, or ctx is done.
func discard(ctx context.Context, src io.Reader, conn readDeadliner) error {
	rest := newStreamBody(src, conn, lingerIdle)
	defer rest.interrupt(errEnded) // net/http must not wait for more of the body either
	defer context.AfterFunc(ctx, func() { rest.interrupt(errEnded) })()

	_, err := io.CopyN(io.Discard, rest, lingerBytes)
	return err
}
