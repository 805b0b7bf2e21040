package peer

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/base/beat"
)

// nameServer gives one answer for every name, after a delay.
type nameServer struct {
	mu    sync.Mutex
	delay time.Duration
	ips   []string
	err   error
	asked int
}

func (s *nameServer) set(delay time.Duration, err error, ips ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay, s.err, s.ips = delay, err, ips
}

func (s *nameServer) lookup(ctx context.Context, _ string) ([]string, error) {
	s.mu.Lock()
	delay, ips, err := s.delay, s.ips, s.err
	s.asked++
	s.mu.Unlock()

	if !beat.Sleep(ctx, delay) {
		return nil, ctx.Err()
	}
	return ips, err
}

func TestResolver_OutlastsItsCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &nameServer{}
		r := NewResolver(server.lookup)
		defer r.Close()

		// expect resolves with the patience of a forwarded write, and then lets the look-up end.
		expect := func(when string, want ...string) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if got, err := r.Resolve(ctx, "db1"); !slices.Equal(got, want) || (err == nil) != (len(want) > 0) {
				t.Errorf("%s: got %q, %v, want %q", when, got, err, want)
			}
			time.Sleep(resolveTimeout)
			synctest.Wait()
		}

		server.set(1500*time.Millisecond, nil, "10.0.0.1")
		expect("at first")
		expect("after a slow answer", "10.0.0.1")

		server.set(1500*time.Millisecond, nil, "10.0.0.2")
		expect("just after a move", "10.0.0.1")
		expect("after the move", "10.0.0.2")

		server.set(time.Millisecond, nil, "10.0.0.3")
		expect("with a quick answer", "10.0.0.3")

		server.set(time.Hour, nil)
		expect("without an answer", "10.0.0.3")
		server.set(time.Millisecond, &net.DNSError{IsTemporary: true})
		expect("with a failure", "10.0.0.3")

		server.set(time.Millisecond, &net.DNSError{IsNotFound: true})
		if _, err := r.Resolve(t.Context(), "db1"); !isDenial(err) {
			t.Errorf("with a denial, the error is %v", err)
		}
		server.set(time.Hour, nil)
		expect("after a denial", "10.0.0.3")
	})
}

// A short name is denied while the name server fails for the search domain.
func TestResolver_ADeniedNameKeepsItsAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &nameServer{ips: []string{"10.0.0.1"}}
		r := NewResolver(server.lookup)
		defer r.Close()

		h := &hosts{roundTrip: time.Millisecond}
		d := NewDialer(DialOptions{Dial: h.dial, Resolve: r.Resolve})
		expect := func(when string, responses map[string]error, want string) {
			t.Helper()
			h.responses = responses
			if got := dialOutcome(t.Context(), d); got != want {
				t.Errorf("%s: %s, want %s", when, got, want)
			}
		}

		accepts := map[string]error{"10.0.0.1": nil}
		expect("before the outage", accepts, "10.0.0.1 after 1ms")
		server.set(0, &net.DNSError{IsNotFound: true})
		expect("in the outage", accepts, "10.0.0.1 after 1ms")
		expect("during a cut", nil, "unresolved after 401ms")
		expect("after the cut", accepts, "10.0.0.1 after 1ms")
	})
}

func TestResolver_AsksOnceForAllCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &nameServer{delay: time.Hour}
		r := NewResolver(server.lookup)

		var callers sync.WaitGroup
		for range 10 {
			callers.Go(func() {
				if _, err := r.Resolve(t.Context(), "db1"); err == nil {
					t.Error("a closed resolver has answered")
				}
			})
		}
		synctest.Wait()
		r.Close()
		callers.Wait()

		if _, err := r.Resolve(t.Context(), "db1"); err == nil || server.asked != 1 {
			t.Errorf("the server was asked %d times, and after Close: %v", server.asked, err)
		}
	})
}
