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
	"github.com/tidaldb/tidal/daemon/proxy"
)

// headerDuplex of a request says whether its sender reads the response while it sends the body: full or half.
const headerDuplex = "Tidal-Duplex"

const (
	// senderPause is how long the body must pause until its sender is taken to wait for the response. A proxy that has
	// buffered a body sends it without a pause.
	senderPause = time.Second
	// maxPlainHeld is how much of a held response is kept as it is; the rest is compressed. Only refusals make it that long,
	// and they repeat each other.
	maxPlainHeld = 256 << 10
	// maxHeld bounds the memory of a held response. At this size the response begins, whoever the sender is.
	maxHeld = 8 << 20
)

// duplex says when the response to a stream may begin. nginx and other proxies stop sending the body of a request as soon as
// the response begins.
type duplex uint8

const (
	fullDuplex     duplex = iota // at once
	halfDuplex                   // when the body has ended
	halfUntilPause               // when the body has ended or pauses
)

// duplexOf chooses the duplex for a client's request. A proxy need not identify itself, but one that buffers the body
// always knows its length, and has answered the header Expect itself.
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

// enableFullDuplex lets a handler respond while it reads the body. From then on, net/http keeps the connection although a part of the
// body may stay unread, and would take that part for the next request. So the connection ends with the response, even if that is a refusal.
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

// anyDuplex is h, which responds while it reads, for senders that cannot receive while they send, too. It holds back only the
// response: h works on the body as it arrives.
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
		r.Request = r.WithContext(r.Context()) // a copy, because net/http inspects the body of its own
		r.Body = &releasingBody{ReadCloser: body, response: held, onPause: mode == halfUntilPause}
		err = h(held, r)
		held.finish(s.draining, body)
		return err
	}
}

// releasingBody releases a response when it ends.
type releasingBody struct {
	io.ReadCloser
	response *heldResponse
	onPause  bool // also when a read takes senderPause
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

// heldResponse keeps a response in memory until it is released, and then passes everything on.
type heldResponse struct {
	http.ResponseWriter
	released atomic.Bool // changes under mu

	mu     sync.Mutex
	status int // 0: the response has not begun
	size   int // of the body so far
	plain  bytes.Buffer
	packed bytes.Buffer  // follows plain
	packer *flate.Writer // into packed; nil: that is empty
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

// release sends what was held.
func (h *heldResponse) release() {
	h.mu.Lock()
	defer h.mu.Unlock()
	_ = h.send() // the next write fails, too
}

// finish sends a response that is complete, although the body of the request has not ended.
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

// send ends the holding, and writes what was held. REQUIRES: mu is locked.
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
