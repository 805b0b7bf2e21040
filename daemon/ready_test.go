package daemon

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// The very first writes of a cluster are searched and count for their users, even if the client does not wait for /readyz.
func TestDaemon_FirstWritesHaveAllCapabilities(t *testing.T) {
	testenv.Slow(t)
	c := load(t, filepath.Join(t.TempDir(), "data"), "")
	defer run(t, c)()
	do := func(method, path, body string, into any) {
		t.Helper()
		st, text := request(t, method, "http://"+c.HTTPBind+path, body)
		if st != http.StatusOK || json.Unmarshal([]byte(text), into) != nil {
			t.Fatalf("%s %s = %d %s", method, path, st, text)
		}
	}
	do("POST", "/items", `[{"id":"a","title":"chair"},{"id":"b","title":"chair"},{"id":"c","title":"chair"},{"id":"d","title":"chair"}]`, &api.Written{})
	do("POST", "/signals", `[{"item":"a","user":"ada","signal":"view"},{"item":"b","user":"ada","signal":"view"},{"item":"c","user":"ada","signal":"view"}]`, &api.Written{})
	var found api.SearchAnswer
	if do("GET", "/search?q=chair&require=complete", "", &found); len(found.Results) != 4 {
		t.Errorf("the search finds %d of 4 items", len(found.Results))
	}
	var feed api.FeedAnswer
	if do("GET", "/feed?user=ada", "", &feed); feed.Order != "personal" {
		t.Errorf("the feed of a user with three signals has the order %q, want personal", feed.Order)
	}
}

// After a start, a member opens its copies later than its replica. The cluster is not healthy before they serve reads.
func TestShards_HealthyMeansWholeReads(t *testing.T) {
	testenv.Slow(t)
	r := startRegions(t, "alone")
	r.must("alone", "PUT", "/collections/parts", `{"sharded":true}`, nil)
	r.must("alone", "POST", "/items", `{"id":"a","collection":"parts"}`, nil)
	r.stops["alone"]()
	http.DefaultClient.CloseIdleConnections()
	r.start("alone")
	r.until("the cluster to be healthy", func() error {
		if s := r.status("alone"); s.Health.Level != api.HealthOK {
			return fmt.Errorf("%+v", s.Health)
		}
		return nil
	})
	if f := r.feedOf("alone", "collection=parts"); f.Degraded {
		t.Errorf("the cluster is healthy, and a feed lacks the shards %+v", f.UnavailableShards)
	}
}
