package proxy_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/peer"
	"github.com/tidaldb/tidal/daemon/proxy"
)

// A member of an earlier version gets requests and gathered writes over HTTP, as that version sent them.
func TestEarlier_GetsRequestsOverHTTP(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		w.Header().Set("Connection", "close") // on an idle connection, the last request below could be sent, and would be lost
		for name, want := range map[string]string{api.HeaderInternal: "1", api.HeaderPeerKey: "key", api.HeaderFrom: "a"} {
			if got := r.Header.Get(name); got != want {
				t.Errorf("%s %s has the header %s: %q, want %q", r.Method, r.URL, name, got, want)
			}
		}
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		if r.URL.Path != proxy.PathEarlierWrites {
			w.WriteHeader(http.StatusAccepted)
			_, _ = io.WriteString(w, r.URL.RequestURI()+" "+string(body)+" "+r.Header.Get(api.HeaderKeyName))
			return
		}
		writes, err := proxy.DecodeEarlierWrites(body)
		if err != nil || len(writes) != 1 {
			t.Errorf("writes %v, %v", writes, err)
		}
		_, _ = w.Write(proxy.AppendEarlierResults(nil, []proxy.Result{{Written: proxy.Written{ID: ident.EntryID{Term: 2, Index: 7}, Ack: api.AckQuorum}}}))
	}))
	defer old.Close()
	addr := serve(t, peer.Options{}, nil).addr()
	c := proxy.New(proxy.Options{
		Dialer: peer.NewDialer(peer.DialOptions{Name: func() string { return "a" }, Keys: keys}),
		Web: proxy.WebOptions{Name: "a", Keys: auth.NewPeerKeys("key"), HTTPAddr: func(at string) string {
			if at != addr {
				return ""
			}
			return strings.TrimPrefix(old.URL, "http://")
		}},
	})
	defer c.Close()
	got, err := c.Do(auth.WithKeyName(t.Context(), "app"), addr, aWrite)
	if err != nil || got.Status != http.StatusAccepted || string(got.Body) != `/signals?ack=quorum {"item":"a"} app` {
		t.Errorf("response %+v, %v", got, err)
	}
	leader := proxy.Leader{ID: 2, Term: 2, Name: "b", Addr: addr}
	r := proxy.NewRouter(proxy.RouterOptions{Client: c, Leader: func() (proxy.Leader, error) { return leader, nil }, Cluster: func() string { return "c" }})
	defer r.Stop(context.Canceled)
	w, err := r.WriteTo(t.Context(), leader, proxy.Write{Data: command.EncodeSignal(command.Signal{Item: "a", Type: "view", Milli: 1000})})
	if err != nil || w.ID.Index != 7 {
		t.Errorf("gathered write %+v, %v", w, err)
	}
	if _, _, err := r.StreamTo(t.Context(), leader, aWrite); !errors.Is(err, proxy.ErrEarlier) {
		t.Errorf("a stream = %v, want that the member cannot take it", err)
	}
	old.Close()
	if _, err := c.Do(t.Context(), addr, aWrite); err == nil {
		t.Error("a member that is gone has answered")
	} else if _, ok := errors.AsType[*proxy.UnreachedError](err); !ok {
		t.Errorf("a member that is gone: %v, want unreached", err)
	}
	if n := requests.Load(); n != 2 {
		t.Errorf("%d requests arrived, want 2", n)
	}
}
