package daemon

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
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

func TestDrain_AMemberThatIsStoppingIsNotPromoted(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := startRegions(t, "a", "b", "c")
	_, followers := r.leader()
	stopping, other := followers[0], followers[1]

	ended, end := context.WithCancel(t.Context())
	end()
	r.running[stopping].Drain(ended, time.Minute)

	// A busy machine can delay a response, and another check then fails first.
	r.until("the refusal to promote "+stopping, func() error {
		_, err := r.do(other, http.MethodPost, "/cluster/promote", `{"region":"`+stopping+`"}`, nil)
		if err == nil {
			t.Fatalf("%s was promoted while it is stopping", stopping)
		}
		if !strings.Contains(err.Error(), stopping+" is stopping") {
			return err
		}
		return nil
	})

	r.until("why to name the cause", func() error {
		var why api.Why
		if _, err := r.do(other, http.MethodGet, "/cluster/why/"+stopping, "", &why); err != nil {
			return err
		}
		namesTheCause := func(q api.Question) bool {
			return q.Question == api.WhyProgress && !q.OK && q.Detail == "it is stopping"
		}
		if !slices.ContainsFunc(why.Questions, namesTheCause) {
			return fmt.Errorf("the answers are %+v", why.Questions)
		}
		return nil
	})
}
