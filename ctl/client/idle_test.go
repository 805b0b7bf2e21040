package client_test

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestClient_ClosesItsIdleConnectionsAndConnectsAgain(t *testing.T) {
	t.Parallel()
	closed := make(chan struct{}, 2)
	member := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(api.HeaderMember, "db1")
		_, _ = io.WriteString(w, `{"regions":[]}`) // The client reports a broken response.
	}))
	member.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateClosed {
			closed <- struct{}{}
		}
	}
	member.Start()
	defer member.Close()

	c, err := client.New(client.Options{Endpoints: []string{member.URL}})
	if err != nil {
		t.Fatal(err)
	}
	for range cap(closed) {
		if _, _, err := c.Status(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.CloseIdleConnections()
		<-closed
	}
}
