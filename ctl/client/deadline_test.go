package client_test

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// healthy responds unless the request has already been cancelled.
func healthy(r *http.Request) (*http.Response, error) {
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return up("b", 1)(r)
}

func TestCollection_HedgesAReadWithinTheCallersDeadline(t *testing.T) {
	for _, timeout := range []time.Duration{10 * time.Millisecond, 200 * time.Millisecond, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			films := client.NewCollection[film](newClient(t, network{"a": hung, "b": healthy}, "a", "b"), "films")
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()

			if _, err := films.Feed(ctx, client.RankQuery{}); err != nil {
				t.Errorf("Feed with a timeout of %s: %v", timeout, err)
			}
		})
	}
}

// An HTTP handler's context has no deadline. It is cancelled when the handler's own client gives up.
func TestCollection_LeavesAHangingMemberAfterCancelledCalls(t *testing.T) {
	calls := map[string]func(context.Context, *client.Collection[film]) error{
		"read": func(ctx context.Context, films *client.Collection[film]) error {
			_, err := films.Feed(ctx, client.RankQuery{})
			return err
		},
		"write": func(ctx context.Context, films *client.Collection[film]) error {
			_, err := view(ctx, films)
			return err
		},
	}

	for name, call := range calls {
		synctest.Test(t, func(t *testing.T) {
			films := client.NewCollection[film](newClient(t, network{"a": hung, "b": healthy}, "a", "b"), "films")

			var err error
			for range 4 {
				ctx, cancel := context.WithCancel(t.Context())
				time.AfterFunc(100*time.Millisecond, cancel)
				err = call(ctx, films)
			}
			if err != nil {
				t.Errorf("the fourth %s: %v", name, err)
			}
		})
	}
}

func TestClient_WaitsForTheRefusalOfALinearizableRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		withoutQuorum := func(r *http.Request) (*http.Response, error) {
			if err := client.Sleep(r.Context(), 3*time.Second); err != nil {
				return nil, err
			}
			return refusal("b", api.CodeReadTimeout, "no quorum confirmed the read"), nil
		}

		_, _, err := newClient(t, network{"a": hung, "b": withoutQuorum}, "a", "b").CurrentCollections(t.Context())
		if !client.HasCode(err, api.CodeReadTimeout) {
			t.Errorf("got %v, want read_timeout", err)
		}
	})
}
