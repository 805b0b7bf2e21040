package proxy_test

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// A request goes to the same leader again if that was not reached, but not if it no longer leads.
func TestRouter_RetriesALeaderThatWasNotReached(t *testing.T) {
	unreached := &proxy.UnreachedError{Addr: "b:1", Err: syscall.ECONNREFUSED}
	for _, tc := range []struct {
		name        string
		err         error // of every request before the last
		fail        int   // requests that have it
		want        api.Code
		least, most int // requests
	}{
		{"back after a moment", unreached, 2, "", 3, 3},
		{"gone", unreached, 1000, api.CodeLeaderUnreached, 10, 30},
		{"no longer leads", proxy.ErrNotLeader, 1000, api.CodeNoLeader, 1, 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := proxy.NewRouter(proxy.RouterOptions{Leader: func() (proxy.Leader, error) {
					return proxy.Leader{ID: 2, Term: 3, Name: "b", Addr: "b:1"}, nil
				}})
				defer r.Stop(context.Canceled)
				sent := 0
				err := r.OnLeader(t.Context(), false, nil, func(proxy.Leader) error {
					if sent++; sent <= tc.fail {
						return tc.err
					}
					return nil
				})
				var code api.Code
				if p, ok := errors.AsType[*api.Problem](err); ok {
					code = p.Code
				}
				if code != tc.want || (err == nil) != (tc.want == "") || sent < tc.least || sent > tc.most {
					t.Errorf("%v after %d requests, want %q after %d to %d", err, sent, tc.want, tc.least, tc.most)
				}
			})
		})
	}
}
