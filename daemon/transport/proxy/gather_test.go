package proxy

import (
	"context"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// serveWrites serves a leader that handles gathered writes with write.
func serveWrites(t *testing.T, write func(context.Context, string, []Write) ([]Result, error)) (addr string) {
	t.Helper()
	ln, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	server := NewServer(ServerOptions{Handler: func(http.ResponseWriter, *http.Request) error { return http.ErrNotSupported }, Write: write})
	network := peer.New(peer.Options{Self: func() peer.Hello { return peer.Hello{} }, Handler: struct{ peer.Handler }{}, Services: server.Register})
	served := make(chan error, 1)
	go func() { served <- network.Serve(ln) }()
	t.Cleanup(func() {
		network.Stop()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return ln.Addr().String()
}

// The leader hears no more of a write whose caller has left: its request ends, or it is never sent.
func TestRouter_DropsWritesWithoutCallers(t *testing.T) {
	t.Parallel()
	arrived, ended := make(chan string, 100), make(chan struct{}, 100)
	leader := Leader{ID: 2, Term: 2, Name: "b"}
	leader.Addr = serveWrites(t, func(ctx context.Context, _ string, writes []Write) ([]Result, error) {
		for _, w := range writes {
			arrived <- string(w.Data)
		}
		if string(writes[0].Data) == "held" {
			<-ctx.Done()
			ended <- struct{}{}
		}
		return make([]Result, len(writes)), nil
	})
	c := New(Options{Dialer: peer.NewDialer(peer.DialOptions{Name: func() string { return "a" }, Idle: time.Minute}), ConnectTimeout: time.Minute})
	defer c.Close()
	r := NewRouter(RouterOptions{Client: c, Request: time.Hour, Leader: func() (Leader, error) { return leader, nil }, Cluster: func() string { return "c" }})
	defer r.Stop(context.Canceled)

	holding, leave := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	for range gatherRequests {
		callers.Go(func() { _, _ = r.WriteTo(holding, leader, Write{Data: []byte("held")}) })
		<-arrived
	}
	left, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := r.WriteTo(left, leader, Write{Data: []byte("waiting")}); err == nil {
		t.Error("a write without a request has succeeded")
	}

	leave()
	callers.Wait()
	for range gatherRequests {
		select {
		case <-ended:
		case <-time.After(time.Minute):
			t.Fatal("a request goes on without callers")
		}
	}

	if _, err := r.WriteTo(t.Context(), leader, Write{Data: []byte("next")}); err != nil {
		t.Fatal(err)
	}
	if got := <-arrived; got != "next" {
		t.Errorf("the leader got the write %q, want next", got)
	}
}

// A write to a distant leader does not wait for the responses to earlier ones, up to a bound.
func TestRouter_KeepsMoreRequestsUnderWayToADistantLeader(t *testing.T) {
	t.Parallel()
	arrived, respond := make(chan struct{}, farRequests), make(chan struct{})
	leader := Leader{ID: 2, Term: 2, Name: "b"}
	leader.Addr = serveWrites(t, func(_ context.Context, _ string, writes []Write) ([]Result, error) {
		arrived <- struct{}{}
		<-respond
		return make([]Result, len(writes)), nil
	})

	dialer := peer.NewDialer(peer.DialOptions{Name: func() string { return "a" }, Idle: time.Minute})
	distant := func(string) peer.Distance { return peer.Distance{RoundTrip: farRoundTrip} }
	c := New(Options{Dialer: dialer, ConnectTimeout: time.Minute, Distance: distant})
	defer c.Close()
	r := NewRouter(RouterOptions{Client: c, Request: time.Hour, Leader: func() (Leader, error) { return leader, nil }, Cluster: func() string { return "c" }})
	defer r.Stop(context.Canceled)

	var callers sync.WaitGroup
	defer callers.Wait()
	defer close(respond)
	for i := range farRequests {
		callers.Go(func() {
			if _, err := r.WriteTo(t.Context(), leader, Write{Data: []byte("held")}); err != nil {
				t.Error(err)
			}
		})

		select {
		case <-arrived:
		case <-time.After(time.Minute):
			t.Fatalf("write %d waits for the response to an earlier one", i+1)
		}
	}
}
