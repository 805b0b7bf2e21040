package httpd_test

import (
	"net/url"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

var boundedReads = []string{"/items/i", "/items", "/sources", "/sources/s", "/collections", "/collections/default", "/feed", "/users/u", "/search", "/sharded/feed", "/sharded/search"}

func TestMaxLag_BadValues(t *testing.T) {
	t.Parallel()
	n := start(t, options{quorum: 20 * time.Millisecond}, "a")[0]
	for _, bad := range []string{"5", "-1s", "soon", "1e3s", "5 s", "9999999999h"} {
		for _, path := range boundedReads {
			if p := wantProblem(t, n.get(path+"?max_lag="+url.QueryEscape(bad)), api.CodeBadRequest); p.Field != "max_lag" {
				t.Errorf("%s with %q: %+v, want the field max_lag", path, bad, p)
			}
		}
		if p := wantProblem(t, n.do("POST", "/search", `{"max_lag":"`+bad+`"}`), api.CodeBadRequest); p.Field != "max_lag" {
			t.Errorf("a body with %q: %+v, want the field max_lag", bad, p)
		}
	}
	wantProblem(t, n.do("POST", "/search", `{"max_lag":5}`), api.CodeBadRequest)
}

func TestMaxLag_EveryReadRefusesWithoutALeader(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	n := start(t, options{quorum: 20 * time.Millisecond}, "a")[0]
	n.member.Lead(3, 0)
	for _, path := range boundedReads {
		wantProblem(t, n.get(path+"?max_lag=1h"), api.CodeTooStale)
	}
	wantProblem(t, n.get("/feed?max_lag=0"), api.CodeTooStale)
	for _, path := range []string{"/search", "/sharded/search"} {
		wantProblem(t, n.do("POST", path, `{"max_lag":"1h"}`), api.CodeTooStale)
		wantProblem(t, n.do("POST", path+"?max_lag=1h", `{}`), api.CodeTooStale)
	}
}
