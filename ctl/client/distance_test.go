package client

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// distantMember needs a new connection with TLS for each request, and works for a time before it responds.
type distantMember struct{ roundTrip, works time.Duration }

func (m distantMember) RoundTrip(r *http.Request) (*http.Response, error) {
	trace := httptrace.ContextClientTrace(r.Context())
	traced := trace != nil && trace.ConnectStart != nil
	if traced {
		trace.ConnectStart("tcp", r.Host)
	}
	if err := Sleep(r.Context(), m.roundTrip); err != nil {
		return nil, err
	}
	if traced {
		trace.ConnectDone("tcp", r.Host, nil)
	}

	if err := Sleep(r.Context(), 2*m.roundTrip+m.works); err != nil {
		return nil, err
	}
	header := http.Header{"Content-Type": {"application/json"}}
	header.Set(api.HeaderMember, "a")
	return &http.Response{StatusCode: http.StatusOK, Header: header, Body: io.NopCloser(strings.NewReader("{}")), Request: r}, nil
}

func TestRead_DoesNotCountANewConnectionAgainstTheMember(t *testing.T) {
	for name, tc := range map[string]struct {
		member   distantMember
		responds bool
		after    time.Duration
	}{
		"a distant member waits for a silent one": {distantMember{300 * time.Millisecond, 1500 * time.Millisecond}, true, 2400 * time.Millisecond},
		"a member nearby hangs":                   {distantMember{0, time.Hour}, false, EndpointTimeout},
		"a member accepts no connection":          {distantMember{time.Hour, 0}, false, EndpointTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, err := New(Options{Endpoints: []string{"http://a"}, Transport: tc.member})
			if err != nil {
				t.Fatal(err)
			}

			began := time.Now()
			_, _, err = c.Faults(t.Context())
			if took := time.Since(began); (err == nil) != tc.responds || took != tc.after {
				t.Errorf("%s: the read ends after %s with %v, want after %s", name, took, err, tc.after)
			}
		})
	}
}

func TestDialer_PassesADeadAddressOfTheSameFamily(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		want, _ := net.Pipe()
		d := dialer{
			lookup: func(context.Context, string) ([]string, error) { return []string{"10.0.0.1", "10.0.0.2"}, nil },
			connect: func(ctx context.Context, _, address string) (net.Conn, error) {
				if address == "10.0.0.2:9501" {
					return want, nil
				}
				<-ctx.Done()
				return nil, ctx.Err()
			},
		}

		if got, err := d.dial(t.Context(), "tcp", "db1:9501"); got != want {
			t.Errorf("the second address was not reached: %v", err)
		}
	})
}
