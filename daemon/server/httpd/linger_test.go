package httpd_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// connect opens a connection, and sends the header of a POST.
func (n *node) connect(path, header string) net.Conn {
	n.t.Helper()
	c, err := net.Dial("tcp", n.addr)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { _ = c.Close() })
	if _, err := fmt.Fprintf(c, "POST %s HTTP/1.1\r\nHost: x\r\n%s\r\n\r\n", path, header); err != nil {
		n.t.Fatal(err)
	}
	return c
}

func responseOf(t *testing.T, c net.Conn) got {
	t.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return got{resp.StatusCode, resp.Header, body, resp.Close}
}

// A client that reads only after it has sent its body gets the refusal. The body is larger than the buffers of a connection.
func TestServer_EarlyRefusalsArrive(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	body := strings.Repeat(" ", 24<<20)
	onEach(t, options{peerKey: []byte("secret"), keys: keysByRole()}, func(t *testing.T, _, n *node) {
		for _, tc := range []struct {
			path, key string
			chunked   bool
			code      api.Code
		}{
			{"/items", "write", false, api.CodeTooLarge},
			{"/items", "write", true, api.CodeTooLarge},
			{"/relay/a/items", "write", false, api.CodeTooLarge},
			{"/items", "unknown", false, api.CodeUnauthorized},
			{"/ingest", "read", true, api.CodeNotAllowed},
			{"/ingest?ack=x", "write", false, api.CodeBadRequest},
			{"/nothing", "write", false, api.CodeNoRoute},
		} {
			framing, parts := fmt.Sprint("Content-Length: ", len(body)), []string{body}
			if tc.chunked {
				framing, parts = "Transfer-Encoding: chunked", []string{fmt.Sprintf("%x\r\n", len(body)), body, "\r\n0\r\n\r\n"}
			}
			c := n.connect(tc.path, framing+"\r\nAuthorization: Bearer "+tc.key)
			for _, part := range parts {
				if _, err := io.WriteString(c, part); err != nil {
					t.Fatalf("%+v: %v", tc, err)
				}
			}
			wantProblem(t, responseOf(t, c), tc.code)
		}
	})
}

// The refusal does not wait for the body, and the member does not read forever.
func TestServer_LingeringIsBounded(t *testing.T) {
	t.Parallel()
	c := start(t, options{}, "a")[0].connect("/items", "Expect: 100-continue\r\nContent-Length: 1000000000000")
	wantProblem(t, responseOf(t, c), api.CodeTooLarge)
	piece := make([]byte, 1<<20)
	for range 512 {
		if _, err := c.Write(piece); err != nil {
			return
		}
	}
	t.Error("the member has read 512 MiB of a refused body")
}
