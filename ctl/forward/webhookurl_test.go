package forward

import (
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

func hookFromFile(t *testing.T, path string) (Target, error) {
	t.Helper()
	return Webhook("f", "", WebhookOptions{URLFile: path, SecretFiles: []string{fileWith(t, "whsec_"+strings.Repeat("A", 32))}})
}

func TestWebhook_ReadsItsURLForEachRequest(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/renewed" {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	defer server.Close()
	file := fileWith(t, server.URL+"/token\n")
	to, err := hookFromFile(t, file)
	must(t, err)
	if err := to.send(t.Context(), someChanges(1)); err == nil || err.Error() != `the webhook responded with HTTP 403 Forbidden; the feed is blocked at the change 7f3a91c2-1-0 (item "i1"), which is sent on its own` {
		t.Errorf("with the first URL: %v", err)
	}
	must(t, os.WriteFile(file, []byte("\ufeff# renewed\r\n\r\n \""+server.URL+"/renewed\"\r\n"), 0o600))
	must(t, to.send(t.Context(), someChanges(1)))
}

func TestWebhook_ErrorsOmitAURLFromAFile(t *testing.T) {
	t.Parallel()
	for _, content := range []string{"", "token", "ftp://token/", "https://a/token\nhttps://b/token", "https://a/ token", "https://a/%token"} {
		if _, err := hookFromFile(t, fileWith(t, content)); err == nil || strings.Contains(err.Error(), "token") {
			t.Errorf("%q: %v", content, err)
		}
	}
	if _, err := hookFromFile(t, "https://a/token"); err == nil || strings.Contains(err.Error(), "token") {
		t.Errorf("a URL in the place of the file: %v", err)
	}
	to, err := hookFromFile(t, fileWith(t, "https://token.example/token"))
	must(t, err)
	to.(*webhook).transport = unresolved{}
	if err := to.send(t.Context(), someChanges(1)); err == nil || strings.Contains(err.Error(), "token") || !strings.Contains(err.Error(), "no such host") {
		t.Errorf("an unknown host: %v", err)
	}
}

// unresolved is a transport for which no host exists.
type unresolved struct{}

func (unresolved) RoundTrip(r *http.Request) (*http.Response, error) {
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: &net.DNSError{Err: "no such host", Name: r.URL.Hostname()}}
}
