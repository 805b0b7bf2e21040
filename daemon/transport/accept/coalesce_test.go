package accept

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"
)

// countedConn counts the calls of Write.
type countedConn struct {
	net.Conn
	writes atomic.Int32
}

func (c *countedConn) Write(b []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(b)
}

// respondWithSize responds with as many bytes as the path says.
func respondWithSize(w http.ResponseWriter, r *http.Request) {
	size, _ := strconv.Atoi(r.URL.Path[1:])
	w.Header().Set("Content-Length", strconv.Itoa(size))
	ExpectBody(r, size)
	_, _ = io.WriteString(w, strings.Repeat("x", size))
}

// A response that was held back for good would deadlock the bubble.
func TestExpectBody_SendsEveryResponseWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, conn := net.Pipe()
		defer func() { _ = client.Close() }()
		counted := &countedConn{Conn: conn}
		q := queue{waiting: make(chan net.Conn, 1)}
		q.waiting <- counted
		listener := Listen(q, Options{Metrics: Metrics{Open: prometheus.NewGauge(prometheus.GaugeOpts{Name: "open"})}})
		server := &http.Server{Handler: http.HandlerFunc(respondWithSize), ConnContext: Context}
		_ = server.Serve(listener) // It returns once the queue is empty, and the connection is still served.

		responses := bufio.NewReader(client)
		fetch := func(method string, size int) (bodyBytes int, writes int32) {
			counted.writes.Store(0)
			request, _ := http.NewRequestWithContext(t.Context(), method, "http://member/"+strconv.Itoa(size), nil)
			if err := request.Write(client); err != nil {
				t.Fatal(err)
			}
			response, err := http.ReadResponse(responses, request)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = response.Body.Close() }()
			body, err := io.ReadAll(response.Body)
			if err != nil {
				t.Fatal(err)
			}
			return strings.Count(string(body), "x"), counted.writes.Load()
		}

		for _, size := range []int{0, 1, 3900, 4000, 4095, 4096, 4097, 6000, 8000, 8192, 9000, maxCoalescedBytes, maxCoalescedBytes + 1} {
			if got, _ := fetch(http.MethodGet, size); got != size {
				t.Errorf("a body of %d bytes arrived with %d", size, got)
			}
			if got, _ := fetch(http.MethodHead, size); got != 0 {
				t.Errorf("the response to HEAD has %d bytes", got)
			}
		}
		if _, writes := fetch(http.MethodGet, 6000); writes != 1 {
			t.Errorf("a body of 6,000 bytes took %d writes, want 1", writes)
		}
	})
}
