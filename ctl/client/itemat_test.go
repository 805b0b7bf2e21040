package client

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// A member waits longer for a majority than other reads wait for a member.
func TestCurrentItemAt_WaitsForASlowMember(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "a")
		<-time.After(EndpointTimeout + 200*time.Millisecond)
		_, _ = fmt.Fprintf(w, `{"id": %q}`, r.URL.RequestURI())
	}))
	defer s.Close()
	c, err := New(Options{Endpoints: []string{s.URL}})
	if err != nil {
		t.Fatal(err)
	}
	item, err := c.CurrentItemAt(t.Context(), Place{Member: "a", endpoints: c.endpoints}, "films", "x")
	if want := "/items/x?collection=films&consistency=linearizable"; err != nil || item.ID != want {
		t.Errorf("the member has received %q, want %q: %v", item.ID, want, err)
	}
}
