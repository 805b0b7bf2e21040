//go:build unix

package runs

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

// A member that a step stops would wait for the idle connection until the end of its drain.
func TestNew_AStepLeavesNoIdleConnectionToAMember(t *testing.T) {
	t.Parallel()
	var connections atomic.Int32
	member := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(api.HeaderMember, "db1")
		_, _ = io.WriteString(w, `{"regions":[]}`) // The client reports a broken response.
	}))
	member.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	member.Start()
	defer member.Close()

	endpoints := []string{member.URL}
	c, err := client.New(client.Options{Endpoints: endpoints})
	if err != nil {
		t.Fatal(err)
	}
	run := New(shellIn("").Factory, endpoints, c, runbooks.Runbook{}, runbooks.Args{})

	const steps = 3
	for range steps {
		if _, _, err := c.Status(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := run.Command(t.Context(), "true"); err != nil {
			t.Fatal(err)
		}
	}
	if got := connections.Load(); got < steps {
		t.Errorf("%d connections have served %d steps, so one has stayed open during a step", got, steps)
	}
}
