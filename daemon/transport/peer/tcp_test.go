package peer

import (
	"context"
	"fmt"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/base/beat"
)

// hosts has what the IP addresses of one name do after a round trip: nil accepts, and an address that is missing drops all packets.
type hosts struct {
	roundTrip time.Duration
	responses map[string]error
}

// hostConn is a connection to one of hosts.
type hostConn struct {
	net.Conn
	ip string
}

func (hostConn) Close() error { return nil }

func (h *hosts) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	ip, _, _ := net.SplitHostPort(addr)
	err, responds := h.responses[ip]
	if !responds {
		<-ctx.Done()
	}
	if !responds || !beat.Sleep(ctx, h.roundTrip) {
		return nil, ctx.Err()
	}
	if err != nil {
		return nil, err
	}
	return hostConn{ip: ip}, nil
}

// dialOutcome dials db1, and returns the IP address or the failure, with the fake time that it has taken.
func dialOutcome(ctx context.Context, d *Dialer) string {
	began := time.Now()
	conn, failed := d.dial(ctx, "db1:9601")
	if failed != nil {
		return fmt.Sprint(failed.Failure, " after ", time.Since(began))
	}
	return fmt.Sprint(conn.(hostConn).ip, " after ", time.Since(began))
}

func TestDial_WithSeveralAddresses(t *testing.T) {
	const v6, v4 = "fd00::1", "10.0.0.1"
	type step struct {
		responses map[string]error
		want      string
	}
	first := step{map[string]error{v4: nil}, v4 + " after 550ms"}

	for name, steps := range map[string][]step{
		"a dead address delays only the first connection": {first, {first.responses, v4 + " after 300ms"}},
		"the member moves to the other address":           {first, {map[string]error{v6: nil, v4: syscall.ECONNREFUSED}, v6 + " after 550ms"}},
		"the process ends":                                {first, {map[string]error{v4: syscall.ECONNREFUSED}, "refused after 1s"}},
		"the member is cut off":                           {first, {map[string]error{v6: syscall.ECONNREFUSED}, "timeout after 1s"}},
		"a refusal elsewhere proves nothing":              {{map[string]error{v6: syscall.ECONNREFUSED}, "timeout after 1.25s"}},
		"all addresses refuse":                            {{map[string]error{v6: syscall.ECONNREFUSED, v4: syscall.ECONNREFUSED}, "refused after 550ms"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := &hosts{roundTrip: 300 * time.Millisecond}
			d := NewDialer(DialOptions{Dial: h.dial, Resolve: func(context.Context, string) ([]string, error) { return []string{v6, v4}, nil }})
			for i, s := range steps {
				h.responses = s.responses
				if got := dialOutcome(t.Context(), d); got != s.want {
					t.Errorf("%s, connection %d: %s, want %s", name, i+1, got, s.want)
				}
			}
		})
	}
}
