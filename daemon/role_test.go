package daemon

import (
	"context"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/testenv"
)

// A member shows the role that it asks for until the roster has it, and from then on that of the roster.
func TestDaemon_ShowsItsRole(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	first := load(t, filepath.Join(t.TempDir(), "data"), "first")
	defer run(t, first)()
	c := joiner(t, filepath.Join(t.TempDir(), "data"), "edge", config.Flags{AwaitJoin: true, NonVoter: true, HoldShards: true})
	c.MetricsBind = "127.0.0.1:0"
	d, err := New(Options{Config: c, Version: "test"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := d.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	}()
	if err := d.Start(); err != nil {
		t.Fatal(err)
	}
	exports := func(role string) bool {
		text := scrape(t, d)
		return strings.Contains(text, `tidal_member_role{role="`+role+`"} 1`) && strings.Count(text, "tidal_member_role{") == 1
	}
	url := "http://" + c.HTTPBind
	if _, b := request(t, "GET", url+"/cluster/status", ""); !strings.Contains(b, `"role":"non_voter"`) {
		t.Errorf("the status of a waiting non-voter is %s", b)
	}
	if _, b := request(t, "GET", url+"/cluster/status/local", ""); !strings.Contains(b, `"joins_as":"non_voter","joins_with_shards":true`) {
		t.Errorf("its own status is %s", b)
	}
	if !exports("non_voter") {
		t.Fatal("a waiting non-voter does not export that role")
	}
	if st, b := request(t, "POST", url+"/cluster/seeds", `{"seeds":["http://`+first.HTTPBind+`"]}`); st != http.StatusOK {
		t.Fatalf("POST /cluster/seeds = %d %s", st, b)
	}
	soon(t, "the promotion", func() bool {
		st, _ := request(t, "POST", "http://"+first.HTTPBind+"/cluster/members/promote", `{"name":"edge"}`)
		return st == http.StatusOK
	})
	soon(t, "the role of a voter", func() bool { return exports("voter") })
}
