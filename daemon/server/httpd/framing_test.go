package httpd

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// A request that a proxy and this server could cut at different places is refused, and nothing that follows it on
// the connection is taken for a request. Others are served one after another, however their bytes arrive.
func TestServer_RefusesAmbiguousRequests(t *testing.T) {
	t.Parallel()
	const (
		get     = "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n"
		length  = "POST /nowhere HTTP/1.1\r\nHost: x\r\nContent-Length: 42\r\n\r\nTransfer-Encoding: chunked\r\nX: y\r\n\r\n....\r\n"
		chunked = "POST /nowhere HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n" +
			"12;x=y\r\nContent-Length: 3\n\r\n1\r\n.\r\n0\r\nX-Trailer: y\r\n\r\n"
		both = "POST /nowhere HTTP/1.1\r\nHost: x\r\ncontent-length: 4\r\nTRANSFER-ENCODING: chunked\r\n\r\n0\r\n\r\n"
	)
	cert := httptest.NewUnstartedServer(nil)
	cert.StartTLS()
	defer cert.Close()
	pool := x509.NewCertPool()
	pool.AddCert(cert.Certificate())

	for _, secure := range []*tls.Config{nil, {Certificates: cert.TLS.Certificates}} {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer serveOne(t, Options{TLS: secure}, ln)()
		for _, tc := range []struct {
			name string
			send []string
			want string
		}{
			{"one after another", []string{get, length, get, chunked, length, chunked, get}, "200 404 200 404 404 404 200"},
			{"both", []string{both, get}, "400"},
			{"both, later", []string{get, length, chunked, both, get}, "200 404 404 400"},
		} {
			t.Run(fmt.Sprintf("%s, tls=%t", tc.name, secure != nil), func(t *testing.T) {
				for _, piece := range []int{1, 7, 1 << 20} {
					c, err := net.Dial("tcp", ln.Addr().String())
					if err == nil && secure != nil {
						c = tls.Client(c, &tls.Config{RootCAs: pool, ServerName: "example.com"})
					}
					if err != nil {
						t.Fatal(err)
					}
					defer c.Close()
					answers := bufio.NewReader(c)
					var got []string
					for _, text := range tc.send {
						for len(text) > 0 {
							n := min(piece, len(text))
							if _, err := io.WriteString(c, text[:n]); err != nil {
								break // the server has closed the connection
							}
							text = text[n:]
						}
						resp, err := http.ReadResponse(answers, nil)
						if err != nil {
							break
						}
						_, _ = io.Copy(io.Discard, resp.Body)
						resp.Body.Close()
						got = append(got, fmt.Sprint(resp.StatusCode))
					}
					if strings.Join(got, " ") != tc.want {
						t.Errorf("in pieces of %d bytes: responses %v, want %s", piece, got, tc.want)
					}
				}
			})
		}
	}
}

// A client that uses http instead of https gets an error that says so.
func TestServer_NamesHTTPS(t *testing.T) {
	t.Parallel()
	cert := httptest.NewUnstartedServer(nil)
	cert.StartTLS()
	defer cert.Close()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer serveOne(t, Options{TLS: &tls.Config{Certificates: cert.TLS.Certificates}}, ln)()
	resp, err := http.Get("http://" + ln.Addr().String() + "/cluster/status")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusBadRequest || !strings.Contains(string(body), "use https://") {
		t.Errorf("%s: %s, %v; want 400 and https", resp.Status, body, err)
	}
}
