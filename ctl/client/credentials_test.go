package client_test

import (
	"errors"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// A retry with the next secret would count a signal twice if it reached a member before the first attempt is applied there.
func TestWrite_IsRepeatedWithTheSecretThatMayHaveAppliedIt(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name    string
		joined  bool
		applied bool // the attempt with the old secret
		want    []string
	}{
		{"the response is lost", false, true, []string{"Bearer old", "Bearer old"}},
		{"the response to a joined call is lost", true, true, []string{"Bearer old", "Bearer old"}},
		{"the attempt has no effect", false, false, []string{"Bearer old", "Bearer new"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var secret atomic.Value
			secret.Store("old")
			first := 0
			if tc.joined {
				first = 2 // See occupy.
			}

			var sent []string
			s := newStore()
			s.fate = func(n int, r *http.Request, apply reply) (*http.Response, error) {
				if n < first {
					return after(roundTrip, apply)(r)
				}
				sent = append(sent, r.Header.Get("Authorization"))
				secret.Store("new")
				switch {
				case n == first && tc.applied:
					return unanswered(apply)(r)
				case n == first:
					return failing(api.CodeNoLeader, "")(r)
				}
				return apply(r)
			}

			credentials := func() client.Credentials { return client.Credentials{Token: secret.Load().(string)} }
			films := client.NewCollection[film](s.client(t, client.Options{Credentials: credentials}), "films")
			if tc.joined {
				occupy(t, films)
			}
			if r := <-begin(t.Context(), films, viewOf("alien")); r.err != nil || !slices.Equal(sent, tc.want) {
				t.Errorf("%s: %v after requests with %q, want %q", tc.name, r.err, sent, tc.want)
			}

			next := <-begin(t.Context(), films, viewOf("up"))
			if last := sent[len(sent)-1]; next.err != nil || last != "Bearer new" {
				t.Errorf("%s: the next write has %q: %v", tc.name, last, next.err)
			}
		})
	}
}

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
