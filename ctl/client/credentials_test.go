package client_test

import (
	"errors"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// A member ends a stream when the key that opened it is revoked.
func TestFollow_ContinuesOnlyWithAnotherKey(t *testing.T) {
	t.Parallel()
	const revoked = `{"id":"h-1","kind":"end","problem":{"code":"unauthorized","status":401}}`
	errEnough := errors.New("enough")

	for _, next := range []string{"old", "new"} {
		synctest.Test(t, func(t *testing.T) {
			var asked, keys []string
			member := feeder("a", &asked, item("1")+resolved("0", "1", 1)+revoked, item("2")+resolved("1", "2", 1))
			key := "old"
			c, err := client.New(client.Options{
				Endpoints:   []string{"http://a"},
				Credentials: func() client.Credentials { return client.Credentials{Token: key} },
				Transport: network{"a": func(r *http.Request) (*http.Response, error) {
					if r.URL.Query().Has("follow") {
						keys = append(keys, r.Header.Get("Authorization"))
					}
					return member(r)
				}},
			})
			if err != nil {
				t.Fatal(err)
			}

			err = c.Follow(t.Context(), client.FeedQuery{Feed: "default", After: "h-0"}, func(b client.Batch) error {
				key = next
				if b.Position == "h-2" {
					return errEnough
				}
				return nil
			})

			if next == "old" {
				if !client.HasCode(err, api.CodeUnauthorized) || len(keys) != 1 {
					t.Errorf("with the same key: %v after the streams %q", err, keys)
				}
				return
			}
			continued := slices.Equal(asked, []string{"a h-0", "a h-1"}) && slices.Equal(keys, []string{"Bearer old", "Bearer new"})
			if !errors.Is(err, errEnough) || !continued {
				t.Errorf("with a new key: %v after the streams %q with %q", err, asked, keys)
			}
		})
	}
}
