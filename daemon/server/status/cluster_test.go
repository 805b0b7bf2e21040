package status

import (
	"context"
	"errors"
	"io"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// askFailures fails each request with the next of its errors.
type askFailures []error

func (f *askFailures) Do(context.Context, string, *proxy.Request) (*proxy.Response, error) {
	err := (*f)[0]
	*f = (*f)[1:]
	return nil, err
}

func TestAsk_ConnectsOnceMoreAfterALostConnection(t *testing.T) {
	t.Parallel()
	lost, refused := &proxy.LostError{Err: io.EOF}, &proxy.UnreachedError{Err: syscall.ECONNREFUSED}
	for name, c := range map[string]struct {
		attempts askFailures
		want     error
	}{
		"the member has just ended": {askFailures{lost, refused}, refused},
		"the member ended earlier":  {askFailures{refused, lost}, refused},
		"each connection is lost":   {askFailures{lost, lost, refused}, lost},
	} {
		if _, err := NewCluster(nil, ClusterOptions{Remote: &c.attempts}).Ask(t.Context(), "b:1"); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}
