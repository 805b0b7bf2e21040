package daemon

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/testenv"
)

// The client uses its connection as one that never retries does.
func TestDrain_TellsAnIdleClientBeforeItsConnectionEnds(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	d := started(t)
	conn, err := net.Dial("tcp", d.HTTPAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }() // The member closes it first.

	reader := bufio.NewReader(conn)
	isToldToLeave := func() bool {
		if _, err := io.WriteString(conn, "HEAD /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		response, err := http.ReadResponse(reader, &http.Request{Method: http.MethodHead})
		if err != nil || response.StatusCode != http.StatusOK || response.Body.Close() != nil {
			t.Fatalf("the request has failed: %v, %v", response, err)
		}
		return response.Close
	}
	if isToldToLeave() {
		t.Fatal("a member that serves closes the connection")
	}

	ended, end := context.WithCancel(t.Context())
	end()
	d.Drain(ended, time.Minute)
	if !isToldToLeave() {
		t.Error("a member that drains keeps the connection")
	}
	for _, probe := range []string{"/readyz", "/readyz/writes"} {
		if status, body := request(t, http.MethodGet, "http://"+d.HTTPAddr().String()+probe, ""); !strings.Contains(body, "stopping") {
			t.Errorf("%s gives %d: %s", probe, status, body)
		}
	}
	if monitor := d.member.Monitor(); monitor.Judge().Own().InTime {
		t.Error("the cluster still counts on the member")
	}
	if _, body := request(t, http.MethodGet, "http://"+d.HTTPAddr().String()+"/cluster/status", ""); !strings.Contains(body, `"draining":true`) {
		t.Errorf("the status does not say why: %s", body)
	}
}
