package accept

import (
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func TestListen_TimesOutASilentHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, conn := net.Pipe()
		q := queue{waiting: make(chan net.Conn, 1)}
		q.waiting <- conn
		listener := Listen(q, Options{
			TLS:     &tls.Config{},
			Log:     log.New(io.Discard, "", 0),
			Metrics: Metrics{Open: prometheus.NewGauge(prometheus.GaugeOpts{Name: "open"})},
		})

		// The server's own timeout is much longer, so it shows if net/http takes over the handshake.
		server := &http.Server{ReadHeaderTimeout: time.Hour}
		began := time.Now()
		_ = server.Serve(listener) // It returns once the queue is empty, and the connection is still served.

		_, err := io.ReadAll(client)
		if waited := time.Since(began); err != nil || waited != handshakeTimeout {
			t.Errorf("the connection closed after %s with %v, want %s", waited, err, handshakeTimeout)
		}
	})
}
