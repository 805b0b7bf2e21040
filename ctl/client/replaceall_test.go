package client_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// The scenarios in testenv/clients cover the behaviour that all clients share.
func TestReplaceAll_WritesNothingIfItsSourceFails(t *testing.T) {
	t.Parallel()
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			t.Errorf("the client has sent %s %s", r.Method, r.URL)
		}
		w.Header().Set(api.HeaderMember, "a")
		_, _ = io.WriteString(w, `{"items":[{"id":"a","attrs":{}},{"id":"b","attrs":{}}]}`)
	}))
	defer member.Close()
	c, err := client.New(client.Options{Endpoints: []string{member.URL}})
	if err != nil {
		t.Fatal(err)
	}

	ctx, fail := context.WithCancelCause(t.Context())
	defer fail(nil)
	source := func(yield func(client.Item[map[string]any]) bool) {
		if yield(client.Item[map[string]any]{ID: "a"}) {
			fail(io.ErrUnexpectedEOF)
		}
	}

	_, err = client.NewCollection[map[string]any](c, "shop").ReplaceAll(ctx, source, client.MaxMissing(1))
	if !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("ReplaceAll() = %v, want the source's error", err)
	}
}
