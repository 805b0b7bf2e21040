package main

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// bareAddressVariable is the environment variable that turns this program into a bare handler. Its value is the
// address to listen on.
const bareAddressVariable = "READS_BARE_ADDRESS"

// bareResponseFile holds the response of a bare handler, in its working directory.
const bareResponseFile = "response.json"

// bareHandler is a net/http server that answers every request with the same bytes. No Go server can answer more
// cheaply without replacing net/http. It runs in its own process, so that its CPU time can be measured.
type bareHandler struct {
	process
	endpoint
}

// serve starts the server, which responds with body.
func (h *bareHandler) serve(ctx context.Context, body []byte) error {
	addrs, _, err := h.prepare(1)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(h.dir, bareResponseFile), body, 0o600); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}

	h.endpoint = endpoint(addrs[0])
	h.env = []string{bareAddressVariable + "=" + addrs[0]}
	ready := func() error { return h.send(ctx, request{path: "/"}) }
	return h.start(ctx, ready, self)
}

// startBareHandler starts a bare handler that responds with Tidal's response to r.
func (b *bench) startBareHandler(ctx context.Context, r request) error {
	body, err := b.tidal.call(ctx, r)
	if err != nil {
		return err
	}

	b.bare = &bareHandler{}
	return b.bare.serve(ctx, body)
}

// runBareHandler is the main function of a bare handler's process.
func runBareHandler(address string) error {
	body, err := os.ReadFile(bareResponseFile)
	if err != nil {
		return err
	}

	length := strconv.Itoa(len(body))
	respond := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Content-Length", length)
		_, _ = w.Write(body)
	}
	server := http.Server{Addr: address, Handler: http.HandlerFunc(respond), ReadHeaderTimeout: time.Minute}
	return server.ListenAndServe()
}
