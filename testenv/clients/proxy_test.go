//go:build soak && linux

package clients

import (
	"bytes"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/testenv/ports"
)

// deadEndpoint returns a URL at which nothing listens.
func deadEndpoint(t testing.TB) string { return "http://" + ports.Addr(t) }

// recording is the complete response of a member.
type recording struct{ *httptest.ResponseRecorder }

func (r recording) sendTo(w http.ResponseWriter) {
	maps.Copy(w.Header(), r.Header())
	w.WriteHeader(r.Code)
	_, _ = w.Write(r.Body.Bytes()) // The client may have gone on to another endpoint.
}

// forwarder sends the request of a client to the member, after the given changes.
type forwarder func(changes ...func(*http.Request)) recording

// hangUp closes the connection of the client that a handler serves.
func hangUp() { panic(http.ErrAbortHandler) }

// proxy returns the URL of a proxy in front of a member. handle decides what becomes of the requests for path, which it gets with
// their numbers, from 1. Other requests pass unchanged.
func (s site) proxy(t testing.TB, member int, path string, handle func(n int, w http.ResponseWriter, forward forwarder)) string {
	t.Helper()
	target, err := url.Parse(s.endpoints[member])
	must(t, err)
	transport := &http.Transport{TLSClientConfig: trusting(t, s.authority)}
	t.Cleanup(transport.CloseIdleConnections)
	upstream := &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.SetURL(target) },
		Transport: transport,
		ErrorLog:  log.New(io.Discard, "", 0),
	}

	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != path {
			upstream.ServeHTTP(w, r)
			return
		}
		body, err := io.ReadAll(r.Body)
		if err != nil {
			hangUp()
		}

		handle(int(requests.Add(1)), w, func(changes ...func(*http.Request)) recording {
			// A write reaches the member even if its client has stopped waiting.
			request := r.Clone(t.Context())
			request.Body = io.NopCloser(bytes.NewReader(body))
			for _, change := range changes {
				change(request)
			}
			response := recording{httptest.NewRecorder()}
			upstream.ServeHTTP(response, request)
			return response
		})
	}))
	t.Cleanup(server.Close)
	return server.URL
}
