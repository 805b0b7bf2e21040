package client_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// recording returns a client of one endpoint, and the URL of its last request.
func recording(t *testing.T, endpoint string) (*client.Client, *string) {
	t.Helper()
	last := new(string)
	c, err := client.New(client.Options{Endpoints: []string{endpoint}, Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
		*last = r.URL.Host + r.URL.RequestURI()
		return up("a", 1)(r)
	})})
	if err != nil {
		t.Fatal(err)
	}
	return c, last
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestWriteAt_StaysBelowItsEndpoint(t *testing.T) {
	t.Parallel()
	for _, base := range []string{"a", "a/my%2Fshop"} {
		c, last := recording(t, "http://"+base)
		places, err := c.Places(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for path, want := range map[string]string{
			"signals":                           "/signals",
			"/signals":                          "/signals",
			"//signals":                         "/signals",
			"/signals?ack=leader":               "/signals?ack=leader",
			"/items/a%2Fb c?collection=my shop": "/items/a%2Fb%20c?collection=my+shop",
			"/items/a#b":                        "/items/a%23b",
			"/items/..":                         "/items/%2E%2E",
		} {
			if _, err := c.WriteAt(t.Context(), places[0], http.MethodPost, path, nil); err != nil || *last != base+want {
				t.Errorf("%s went to %s (%v), want %s", path, *last, err, base+want)
			}
		}
		if _, err := c.WriteAt(t.Context(), places[0], http.MethodDelete, "/items/100%", nil); err == nil {
			t.Errorf("a path with an invalid escape went to %s", *last)
		}
	}
}

func TestClient_KeepsANameInItsSegment(t *testing.T) {
	t.Parallel()
	c, last := recording(t, "http://a")
	ctx := t.Context()
	errOf := func(_ any, _ client.Source, err error) error { return err }
	for prefix, call := range map[string]func(string) error{
		"/items/":           func(name string) error { return errOf(c.Item(ctx, "c", name, "a", 0)) },
		"/collections/":     func(name string) error { return errOf(c.Collection(ctx, name)) },
		"/feeds/":           func(name string) error { return errOf(c.RemoveFeed(ctx, name)) },
		"/cluster/why/":     func(name string) error { return errOf(c.Why(ctx, name)) },
		"/cluster/ops/":     func(name string) error { return errOf(c.Operation(ctx, name)) },
		"/cluster/members/": func(name string) error { return errOf(c.ChangeMember(ctx, name, api.MemberRequest{})) },
		"/fleet/clusters/":  func(name string) error { return errOf(c.ForgetCluster(ctx, name)) },
	} {
		for name, escaped := range map[string]string{".": "%2E", "..": "%2E%2E", "../a b?": "..%2Fa%20b%3F"} {
			err := call(name)
			if got, _, _ := strings.Cut(*last, "?"); err != nil || got != "a"+prefix+escaped {
				t.Errorf("%q went to %s (%v), want a%s%s", name, got, err, prefix, escaped)
			}
		}
	}
}
