package bench

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// run puts load on a handler until it has called served 50 times. By then a client has counted a response.
func run(t *testing.T, o Options, handler func(w http.ResponseWriter, r *http.Request, served func())) Report {
	t.Helper()
	ctx, enough := context.WithCancel(t.Context())
	defer enough()
	var calls atomic.Int64
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handler(w, r, func() {
			if calls.Add(1) == 50 {
				enough()
			}
		})
	}))
	defer s.Close()
	o.Endpoints = []string{s.URL, s.URL + "/"}
	o.Clients, o.For, o.Ack, o.Space = 4, time.Minute, "quorum", 10
	r, err := Run(ctx, o)
	if err != nil {
		t.Fatalf("Run = %v", err)
	}
	if len(r.Rows) != 3 || r.Rows[2].Endpoint != "all" || r.Rows[0].Operations+r.Rows[1].Operations != r.Rows[2].Operations {
		t.Fatalf("rows = %+v, want one an endpoint and their sum", r.Rows)
	}
	return r
}

func TestRun_CountsWhatWasAnswered(t *testing.T) {
	var signals atomic.Uint64
	r := run(t, Options{Op: OpSignals, Keys: "zipf", Size: 16}, func(w http.ResponseWriter, r *http.Request, served func()) {
		var s api.Signal
		if err := json.NewDecoder(r.Body).Decode(&s); err != nil || s.Signal != "view" || len(s.User) != 16 {
			t.Errorf("got %+v, %v", s, err)
		}
		signals.Add(1)
		served()
		w.WriteHeader(http.StatusNoContent)
	})
	all := r.Rows[2]
	if all.Operations == 0 || all.Operations > signals.Load() || all.Errors != 0 || all.P99MS < all.P50MS {
		t.Errorf("row = %+v of %d served", all, signals.Load())
	}
}

func TestRun_CountsProblemsByCode(t *testing.T) {
	r := run(t, Options{Op: OpItems, Keys: "uniform"}, func(w http.ResponseWriter, _ *http.Request, served func()) {
		served()
		w.WriteHeader(http.StatusTooManyRequests)
		_ = json.NewEncoder(w).Encode(api.NewProblem(api.CodeOverloaded, "full"))
	})
	if all := r.Rows[2]; all.Operations != 0 || all.ByError["overloaded"] == 0 || all.Errors != all.ByError["overloaded"] {
		t.Errorf("row = %+v, want only overloaded", all)
	}
}

func TestRun_FollowsCumulativeAcknowledgements(t *testing.T) {
	r := run(t, Options{Op: OpIngest, Keys: "uniform", Size: 8}, func(w http.ResponseWriter, r *http.Request, served func()) {
		rc := http.NewResponseController(w)
		if err := rc.EnableFullDuplex(); err != nil {
			t.Error(err)
		}
		sc := bufio.NewScanner(r.Body)
		for n := 1; sc.Scan(); n++ {
			if n > 2*window { // the client has taken acknowledgements, or it would not send this line
				served()
			}
			if n%10 == 0 {
				fmt.Fprintf(w, `{"acked":%d,"index":%d}`+"\n", n, n)
				_ = rc.Flush()
			}
		}
	})
	if all := r.Rows[2]; all.Operations == 0 || all.Operations%10 != 0 || all.Errors != 0 {
		t.Errorf("row = %+v, want tens of lines and no error", all)
	}
}

func TestOptions_NameTheFlag(t *testing.T) {
	good := Options{Op: OpFeed, Clients: 1, For: time.Second, Ack: "quorum", Keys: "uniform", Space: 1}
	if err := good.Validate(); err != nil {
		t.Fatalf("Validate = %v", err)
	}
	for name, spoil := range map[string]func(*Options){
		"--op": func(o *Options) { o.Op = "x" }, "--clients": func(o *Options) { o.Clients = 0 }, "--size": func(o *Options) { o.Op, o.Size = OpSignals, 257 },
		"--for": func(o *Options) { o.For = 0 }, "--ack": func(o *Options) { o.Ack = "local" }, "--keys": func(o *Options) { o.Keys = "" }, "--items": func(o *Options) { o.Space = 0 },
	} {
		bad := good
		spoil(&bad)
		if _, err := Run(context.Background(), bad); err == nil || err.Error()[:len(name)] != name {
			t.Errorf("Run with a bad %s = %v", name, err)
		}
	}
}
