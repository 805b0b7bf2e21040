package verbs_test

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

// portForMembers returns the address of a server that begins each connection with the settings of HTTP/2, as gRPC does.
func portForMembers(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Read(make([]byte, 1))
			_, _ = conn.Write([]byte("\x00\x00\x00\x04\x00\x00\x00\x00\x00\n"))
			_, _ = io.Copy(io.Discard, conn)
			_ = conn.Close()
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		serving.Wait()
	})
	return l.Addr().String()
}

func TestHints_DoNotRepeatAWrongSchemeOrPort(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	plain := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(plain.Close)
	secure := httptest.NewUnstartedServer(http.NotFoundHandler())
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	t.Cleanup(secure.Close)
	peers := portForMembers(t)

	for wrong, want := range map[string]string{
		"https://" + plain.Listener.Addr().String(): plain.URL,
		"http://" + secure.Listener.Addr().String(): secure.URL,
		"http://" + peers:  "http://HOST:PORT",
		"https://" + peers: "http://HOST:PORT",
		plain.URL:          "http://HOST:PORT",
	} {
		for _, command := range []string{"status", "events", "members show a", "join --seed http://127.0.0.1:1 --yes", "verify"} {
			_, _, errs := run(t, nil, append(strings.Fields(command), "--endpoint", wrong)...)
			_, hints, _ := strings.Cut(errs, "\n  try ")
			if !strings.Contains(hints, "--endpoint "+want+" ") || strings.Contains(hints, wrong) {
				t.Errorf("%s at %s: want a hint with %s, got\n%s", command, wrong, want, errs)
			}
		}
	}
}
