package forward

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"
)

// Headers come from the options, the URL and a file that may be replaced. A proxy gets the request for the receiver.
func TestWebhook_Headers(t *testing.T) {
	t.Parallel()
	got := make(chan *http.Request, 1)
	proxy := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { got <- r }))
	defer proxy.Close()
	file := fileWith(t, "\ufeff# the gateway\r\nx-token: one\r\n")
	w := hookAt(t, "http://me:pass@127.0.0.1/in?a=b", WebhookOptions{Header: http.Header{"content-type": {"application/json"}}, HeaderFiles: []string{file}})
	transport := w.transport.(*http.Transport)
	if transport.Proxy == nil {
		t.Error("the proxy of the environment is not used")
	}
	transport.Proxy = func(*http.Request) (*url.URL, error) { return url.Parse(proxy.URL) } // the environment's spares loopback
	for _, token := range []string{"one", "two"} {
		if err := w.send(t.Context(), someChanges(1)); err != nil {
			t.Fatal(err)
		}
		r := <-got
		if _, password, _ := r.BasicAuth(); password != "pass" || r.RequestURI != "http://127.0.0.1/in?a=b" ||
			r.Header.Get("X-Token") != token || strings.Join(r.Header["Content-Type"], " ") != "application/json" {
			t.Errorf("%s with %v", r.RequestURI, r.Header)
		}
		if err := os.WriteFile(file, []byte("X-Token: two"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestWebhook_RefusesHeaders(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"":                   "no header",
		"A: b\nhush":         `line 2: expected "Name: value"`,
		"Bearer hush: x":     "a header name",
		"A: hush\rB: c":      "control character",
		"WEBHOOK-ID: hush":   "cannot be set",
		"Content-Length: 12": "cannot be set",
		"Host: hush/path":    "not a host",
	} {
		_, err := Webhook("f", "http://127.0.0.1/", WebhookOptions{SecretFiles: []string{fileWith(t, plainSecret)}, HeaderFiles: []string{fileWith(t, content)}})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%q: %v, want %q", content, err, want)
		}
	}
}
