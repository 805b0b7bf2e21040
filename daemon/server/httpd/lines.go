package httpd

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"mime"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/verbatim"
)

const (
	// streamWriteTimeout is how long the reader of a stream may take to accept a piece of it: one that does not read is
	// cut off, and may come back with the last id that it has. One that reads slowly is not: Linux buffers up to 4 MiB, and
	// accepts more when a third of that was read, which takes 30 s at 50 KB/s.
	streamWriteTimeout = time.Minute
	// pieceBytes is the size of a piece.
	pieceBytes = 64 << 10
)

// writePieces writes b to the reader of a stream, which has streamWriteTimeout for each piece.
func writePieces(w http.ResponseWriter, b []byte) error {
	control := http.NewResponseController(w)
	for {
		// Also if there is nothing to write: what follows may be a flush, or the end of the response.
		if err := control.SetWriteDeadline(time.Now().Add(streamWriteTimeout)); err != nil {
			return err
		}
		n, err := w.Write(b[:min(len(b), pieceBytes)])
		if b = b[n:]; err != nil || len(b) == 0 {
			return err
		}
	}
}

// accepts reports whether the caller asks for a media type by name.
func accepts(r *http.Request, media string) bool {
	for _, line := range r.Header.Values("Accept") {
		for part := range strings.SplitSeq(line, ",") {
			if got, _, err := mime.ParseMediaType(part); err == nil && got == media {
				return true
			}
		}
	}
	return false
}

// after returns the id after which a stream begins; empty: the client names none. An EventSource that was cut off
// resumes with a header.
func (r *request) after() string {
	if last := r.Header.Get("Last-Event-ID"); last != "" {
		return last
	}
	return r.params["after"]
}

// line is one JSON object of a stream.
type line struct {
	id        string
	heartbeat bool // a comment among server-sent events
	value     any
	text      []byte // value as JSON with a line break, if it was encoded before
}

// lines writes JSON objects, one a line or as server-sent events.
type lines struct {
	w   http.ResponseWriter
	sse bool
}

func linesFor(w http.ResponseWriter, r *request) lines {
	return lines{w: w, sse: accepts(r.Request, api.EventStreamType)}
}

func (l lines) begin() {
	h := l.w.Header()
	h.Set("Content-Type", api.NDJSONType)
	if l.sse {
		h.Set("Content-Type", api.EventStreamType)
	}
	h.Set("X-Accel-Buffering", "no") // a proxy that gathers would turn the stream into a page
	l.w.WriteHeader(http.StatusOK)
}

// follow writes what next returns until more is false or the client is gone. A client that does not read is
// disconnected.
func (l lines) follow(next func() (batch []line, more bool)) error {
	control := http.NewResponseController(l.w)
	// The whole request was read; what bounds a request does not bound its stream.
	if err := control.SetReadDeadline(time.Time{}); err != nil {
		return err
	}
	l.begin()
	for more := true; more; {
		if control.SetWriteDeadline(time.Now().Add(streamWriteTimeout)) != nil || control.Flush() != nil {
			return nil
		}
		var batch []line
		batch, more = next()
		if l.write(batch...) != nil {
			return nil
		}
	}
	return nil
}

// relay writes a stream of another member as it comes.
func (l lines) relay(from io.Reader) error {
	control := http.NewResponseController(l.w)
	if err := control.SetReadDeadline(time.Time{}); err != nil {
		return err
	}
	l.begin()
	for buf := make([]byte, 32<<10); ; {
		n, err := from.Read(buf)
		if writePieces(l.w, buf[:n]) != nil || err != nil || control.Flush() != nil {
			return nil
		}
	}
}

// write sends all.
func (l lines) write(all ...line) error {
	var b bytes.Buffer
	for _, x := range all {
		if l.sse {
			if x.heartbeat {
				b.WriteString(": heartbeat\n\n")
				continue
			}
			b.WriteString("id: " + x.id + "\ndata: ")
		}
		if x.text != nil {
			b.Write(x.text)
		} else if err := verbatim.Encode(&b, x.value); err != nil { // our own types cannot fail
			panic(err)
		}
		if l.sse {
			b.WriteByte('\n')
		}
	}
	return writePieces(l.w, b.Bytes())
}

// followers are the clients that follow change feeds or the event hub.
type followers struct {
	open     atomic.Int64
	draining context.Context // ends when the server begins to stop
	metrics  *metrics
}

// follower counts a client that follows a change feed, until done is called.
func (f *followers) follower() (done func(), err error) {
	if n := f.open.Add(1); n > api.MaxFeedStreams {
		f.open.Add(-1)
		return nil, api.NewProblem(api.CodeOverloaded, fmt.Sprintf("%d clients follow change feeds on this member, which is the limit; use another member", n-1)).Exceeds(float64(n), api.MaxFeedStreams, "streams")
	}
	f.metrics.feedStreams.Inc()
	return func() {
		f.open.Add(-1)
		f.metrics.feedStreams.Dec()
	}, nil
}

// until returns a context that ends with ctx, or with errStopping when the server begins to stop.
func (f *followers) until(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(f.draining, func() { cancel(errStopping) })
	return ctx, func(cause error) {
		stop()
		cancel(cause)
	}
}
