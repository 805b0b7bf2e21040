package status

import (
	"context"
	"errors"
	"io"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/proxy"
)

// failures fails each request with the next of its errors.
type failures []error

func (f *failures) Do(context.Context, string, *proxy.Request) (*proxy.Response, error) {
	err := (*f)[0]
	*f = (*f)[1:]
	return nil, err
}

func TestAsk_ConnectsOnceMoreAfterALostConnection(t *testing.T) {
	t.Parallel()
	lost, refused := &proxy.LostError{Err: io.EOF}, &proxy.UnreachedError{Err: syscall.ECONNREFUSED}
	for name, c := range map[string]struct {
		attempts failures
		want     error
	}{
		"the member has just ended": {failures{lost, refused}, refused},
		"the member ended earlier":  {failures{refused, lost}, refused},
		"each connection is lost":   {failures{lost, lost, refused}, lost},
	} {
		if _, err := NewCluster(nil, ClusterOptions{Remote: &c.attempts}).Ask(t.Context(), "b:1"); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}
