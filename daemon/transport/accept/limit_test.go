package accept

import (
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// queue is a listener whose connections are pipes.
type queue struct {
	net.Listener
	waiting chan net.Conn
}

func (queue) Close() error { return nil }

func (q queue) Accept() (net.Conn, error) {
	select {
	case c := <-q.waiting:
		return c, nil
	default:
		return nil, io.EOF
	}
}

func TestLimit_ClosesTheLongestIdleConnectionForANewOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		counter := func() prometheus.Counter { return prometheus.NewCounter(prometheus.CounterOpts{Name: "c"}) }
		metrics := Metrics{Open: prometheus.NewGauge(prometheus.GaugeOpts{Name: "g"}), Refused: counter(), Evicted: counter()}
		q := queue{waiting: make(chan net.Conn, 1)}
		ln := Listen(q, Options{Most: 3, Metrics: metrics})

		// connect returns the server's end of a new connection; nil: it was refused.
		connect := func() net.Conn {
			_, server := net.Pipe()
			q.waiting <- server
			c, _ := ln.Accept() // The queue has no further one.
			return c
		}
		isOpen := func(c net.Conn) bool { return c.SetDeadline(time.Time{}) == nil }

		busy, older, newer := connect(), connect(), connect()
		for _, c := range []net.Conn{busy, older, newer} {
			TrackIdle(c, http.StateIdle)
		}
		TrackIdle(busy, http.StateActive)
		if connect() != nil {
			t.Fatal("a connection that has only just had its response was closed")
		}

		time.Sleep(evictAfter)
		if connect() == nil || isOpen(older) || !isOpen(newer) {
			t.Fatalf("after the first new connection, the older one is open: %t, and the newer one: %t", isOpen(older), isOpen(newer))
		}

		// The server closes it too, which must free no second slot.
		TrackIdle(older, http.StateIdle)
		_ = older.Close()
		if connect() == nil || isOpen(newer) {
			t.Fatal("the second new connection has not taken the place of the newer idle one")
		}
		if connect() != nil || !isOpen(busy) {
			t.Fatal("a connection with a request has made room")
		}
	})
}
