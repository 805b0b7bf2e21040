package httpd

import (
	"bufio"
	"bytes"
	"compress/flate"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// headerDuplex is the request header that declares whether the client reads the response while still sending
// the body: full or half.
const headerDuplex = "Tidal-Duplex"

const (
	// senderPause is how long the body must pause before the client is assumed to be waiting for the
	// response. A proxy that has buffered the body sends it without pausing.
	senderPause = time.Second
	// maxPlainHeld is how much of a buffered response is stored uncompressed. Only rejected lines make a
	// response longer than this, and they compress well.
	maxPlainHeld = 256 << 10
	// maxHeld limits the memory for a buffered response. At this size the response is sent regardless of the
	// duplex mode.
	maxHeld = 8 << 20
)

// duplex determines when the response to a stream may start. nginx and other proxies stop sending the request
// body as soon as the response starts.
type duplex uint8

const (
	fullDuplex     duplex = iota // at once
	halfDuplex                   // when the body has ended
	halfUntilPause               // when the body has ended or pauses
)

// duplexOf chooses the duplex mode for a client request. A proxy need not identify itself, but one that
// buffers the body always sends its length, and has already handled the Expect header.
func duplexOf(r *http.Request) (duplex, error) {
	switch v := r.Header.Get(headerDuplex); {
	case v == "full":
		return fullDuplex, nil
	case v == "half":
		return halfDuplex, nil
	case v != "":
		return 0, api.BadField(headerDuplex, "%s is neither full nor half", quoted(v))
	}
	forwarded := slices.ContainsFunc([]string{"Forwarded", "X-Forwarded-For", "Via"}, func(name string) bool { return r.Header.Get(name) != "" })
	if r.ContentLength <= 0 || r.Header.Get("Expect") != "" && !forwarded {
		return fullDuplex, nil
	}
	return halfUntilPause, nil
}

// enableFullDuplex lets a handler respond while it reads the body. In that mode net/http reuses the
// connection even if part of the body is unread, and would parse the remainder as the next request. The
// connection is therefore closed after every response, including errors.
func enableFullDuplex(w http.ResponseWriter) (*http.ResponseController, error) {
	control := http.NewResponseController(w)
	if err := control.EnableFullDuplex(); err != nil {
		return nil, err
	}

	w.Header().Set("Connection", "close")
	return control, nil
}

// awaitBody waits for the first byte of a streamed body if the client has sent "Expect: 100-continue". The read makes
// net/http send "100 Continue", and must come before the response header: after that, Go 1.27 closes an unread body,
// and some clients never send it.
func awaitBody(r *request, body *bufio.Reader) {
	if r.Header.Get("Expect") != "" {
		_, _ = body.Peek(1) // The next read reports any error again.
	}
}

// anyDuplex adapts the full-duplex handler h for half-duplex clients. It only buffers the response: h still
// processes the body as it arrives.
func (s *Server) anyDuplex(h handler) handler {
	return func(w http.ResponseWriter, r *request) error {
		if _, ofMember := proxy.CallerOf(r.Context()); ofMember || r.marked {
			return h(w, r)
		}
		mode, err := duplexOf(r.Request)
		if err != nil {
			return err
		}
		if mode == fullDuplex {
			return h(w, r)
		}
		held, body := &heldResponse{ResponseWriter: w}, r.Body
		r.Request = r.WithContext(r.Context()) // Copy the request, because net/http inspects the original's body.
		r.Body = &releasingBody{ReadCloser: body, response: held, onPause: mode == halfUntilPause}
		err = h(held, r)
		held.finish(s.draining, body)
		return err
	}
}

// releasingBody is a request body that releases the buffered response at EOF.
type releasingBody struct {
	io.ReadCloser
	response *heldResponse
	onPause  bool // also release it when a read blocks for senderPause
}

func (b *releasingBody) Read(p []byte) (int, error) {
	if b.onPause && !b.response.released.Load() {
		defer time.AfterFunc(senderPause, b.response.release).Stop()
	}
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, io.EOF) {
		b.response.release()
	}
	return n, err
}

// heldResponse buffers a response until it is released, and then writes through.
type heldResponse struct {
	http.ResponseWriter
	released atomic.Bool // changes under mu

	mu     sync.Mutex
	status int // 0 until WriteHeader is called
	size   int // body bytes written so far
	plain  bytes.Buffer
	packed bytes.Buffer  // compressed continuation of plain
	packer *flate.Writer // writes to packed; nil until it is needed
}

// Unwrap is for http.ResponseController.
func (h *heldResponse) Unwrap() http.ResponseWriter { return h.ResponseWriter }

func (h *heldResponse) WriteHeader(status int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.status = status
	if h.released.Load() {
		h.ResponseWriter.WriteHeader(status)
	}
}

// Write requires that WriteHeader was called.
func (h *heldResponse) Write(b []byte) (n int, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.released.Load() {
		return h.ResponseWriter.Write(b)
	}
	h.size += len(b)
	if h.size <= maxPlainHeld {
		return h.plain.Write(b)
	}
	if h.packer == nil {
		h.packer, err = flate.NewWriter(&h.packed, flate.BestSpeed)
		if err != nil {
			return 0, err
		}
	}
	n, err = h.packer.Write(b)
	if err == nil && h.packed.Len() >= maxHeld {
		err = h.send()
	}
	return n, err
}

// FlushError is for http.ResponseController.
func (h *heldResponse) FlushError() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.released.Load() {
		return nil
	}
	return http.NewResponseController(h.ResponseWriter).Flush()
}

// release sends the buffered response.
func (h *heldResponse) release() {
	h.mu.Lock()
	defer h.mu.Unlock()
	_ = h.send() // the next write fails, too
}

// finish sends a response that was completed before the request body ended.
func (h *heldResponse) finish(ctx context.Context, body io.Reader) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.released.Load() || h.status == 0 {
		h.released.Store(true)
		return
	}
	h.Header().Set("Content-Length", strconv.Itoa(h.size))
	linger(ctx, h.ResponseWriter, body, func() { _ = h.send() }) // an error means that the client is gone
}

// send stops buffering and writes the buffered response. REQUIRES: mu is locked.
func (h *heldResponse) send() error {
	if h.released.Swap(true) || h.status == 0 {
		return nil
	}
	defer func() { h.plain, h.packed, h.packer = bytes.Buffer{}, bytes.Buffer{}, nil }()
	var body io.Reader = &h.plain
	if h.packer != nil {
		if err := h.packer.Close(); err != nil {
			return err
		}
		body = io.MultiReader(body, flate.NewReader(&h.packed))
	}
	h.ResponseWriter.WriteHeader(h.status)
	if _, err := io.Copy(pieceWriter{h.ResponseWriter}, body); err != nil {
		return err
	}
	return http.NewResponseController(h.ResponseWriter).Flush()
}

// pieceWriter writes with writePieces.
type pieceWriter struct{ w http.ResponseWriter }

func (p pieceWriter) Write(b []byte) (int, error) {
	if err := writePieces(p.w, b); err != nil {
		return 0, err
	}
	return len(b), nil
}
