package daemon

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

// The kubelet has no client certificate, so it probes the metrics listener, which must serve nothing else of the API.
func TestProbes_PassWithoutAClientCertificate(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := startSecure(t, "metrics: {bind: \"127.0.0.1:0\"}\n", ", client_ca_file: users.pem, require_client_cert: true")
	s.healthy(s.client("member"), 0)
	d := s.members[0]
	url := "http://" + d.metricsListener.Addr().String()
	expect := func(path string, wantStatus int, wantBody string) {
		t.Helper()
		if status, body := request(t, "GET", url+path, ""); status != wantStatus || !strings.Contains(body, wantBody) {
			t.Errorf("GET %s = %d %s, want %d with %s", path, status, body, wantStatus, wantBody)
		}
	}
	expect("/healthz", http.StatusOK, `"alive":true`)
	expect("/readyz", http.StatusOK, `"ready":true`)
	expect("/readyz/writes", http.StatusOK, `{"name":"majority","ok":true}`)
	expect("/cluster/status", http.StatusNotFound, "")

	if err := d.http.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	expect("/healthz", http.StatusOK, `"alive":true`)
	expect("/readyz", http.StatusServiceUnavailable, "the member is stopping")
	expect("/readyz/writes", http.StatusServiceUnavailable, "the member is stopping")
}
