package effects_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/effects"
	"github.com/tidaldb/tidal/daemon/api"
)

// send sends one request through a new Record, and returns its effect and the response's body.
func send(t *testing.T, method, url, body string) (api.Effect, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}

	var record effects.Record
	resp, err := record.Transport(&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return record.Effect(), ""
	}
	defer func() { _ = resp.Body.Close() }() // It has been read.

	received, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return record.Effect(), string(received)
}

func TestRecord_TellsChangesFromOtherRequests(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()

	for _, c := range []struct {
		method, path, body string
		want               api.Effect
	}{
		{http.MethodGet, "/items/a", "", api.EffectNone},
		{http.MethodPost, "/search", "{}", api.EffectNone},
		{http.MethodPost, "/behind/a/proxy/sharded/search", "{}", api.EffectNone},
		{http.MethodPost, "/feeds/index/subscribe", "", api.EffectNone},
		{http.MethodPost, "/cluster/members/remove", `{"name":"a","dry_run":true}`, api.EffectNone},
		{http.MethodPost, "/cluster/probe", "{}", api.EffectNone},
		{http.MethodPost, "/deletions", `{"dry_run":true}`, api.EffectNone},

		{http.MethodPost, "/cluster/members/remove", `{"name":"a"}`, api.EffectApplied},
		{http.MethodPost, "/items", `{"id":"a","dry_run":true}`, api.EffectApplied},
		{http.MethodPost, "/sources/search", "", api.EffectApplied},
		{http.MethodDelete, "/collections/search", "", api.EffectApplied},
	} {
		if got, _ := send(t, c.method, server.URL+c.path, c.body); got != c.want {
			t.Errorf("%s %s %s has the effect %s, want %s", c.method, c.path, c.body, got, c.want)
		}
	}
}

func TestRecord_FollowsTheResponse(t *testing.T) {
	for name, c := range map[string]struct {
		status int // 0 drops the connection
		body   string
		want   api.Effect
	}{
		"a refusal":           {http.StatusServiceUnavailable, `{"effect":"none"}`, api.EffectNone},
		"a timeout":           {http.StatusGatewayTimeout, `{"effect":"unknown"}`, api.EffectUnknown},
		"a partial change":    {http.StatusConflict, `{"effect":"applied"}`, api.EffectApplied},
		"a proxy's refusal":   {http.StatusForbidden, "no", api.EffectNone},
		"a proxy's failure":   {http.StatusBadGateway, "no", api.EffectUnknown},
		"a broken connection": {0, "", api.EffectUnknown},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if c.status == 0 {
				panic(http.ErrAbortHandler)
			}
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body) // The test compares the body.
		}))
		got, body := send(t, http.MethodDelete, server.URL+"/items/a", "")
		server.Close()
		if got != c.want || body != c.body {
			t.Errorf("%s has the effect %s and the body %q, want %s", name, got, body, c.want)
		}

		if got, _ := send(t, http.MethodDelete, server.URL+"/items/a", ""); got != api.EffectNone {
			t.Errorf("a refused connection has the effect %s", got)
		}
	}
}
