//go:build full || soak

package operator

import (
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
)

// post sends a write to the leader, and fails the test unless it succeeds.
func (c *cluster) post(path string, body any) {
	if r := c.request(http.MethodPost, c.url(c.machines[0])+path, body); !r.succeeded() {
		c.fail("POST %s: %d %s", path, r.status, r.body)
	}
}

func (c *cluster) feed(name string) (f api.Feed) {
	if r := c.get(c.machines[0], "/feeds/"+name); !r.decode(&f) {
		c.fail("GET /feeds/%s: %d %s", name, r.status, r.body)
	}
	return f
}

func TestRewind_AsksAboutWhatASnapshotDoesNotReplace(t *testing.T) {
	scenario(t, Incident{Voters: 1}, func(c *cluster) {
		c.want(exitcode.OK, "feeds create index --kind item,delete")
		c.want(exitcode.OK, "feeds create purge --kind delete")
		c.want(exitcode.OK, "feeds create training --kind signal")
		c.want(exitcode.OK, "feeds create backfill --after snapshot")
		c.post("/items", map[string]string{"id": "lamp"})
		c.post("/items", map[string]string{"id": "desk"})
		c.post("/signals", api.Signal{Item: "lamp", Signal: "view", User: "ann"})
		c.want(exitcode.OK, "items delete desk --confirm=default")
		c.want(exitcode.OK, "users delete ann --all-collections --confirm=ann")

		c.want(exitcode.OK, "feeds rewind index --after snapshot")
		for name, skipped := range map[string]string{
			"purge":    "skips 1 unread change (delete)",
			"training": "(delete_user, signal)",
			"backfill": "(delete_user, signal)",
		} {
			before := c.feed(name).Checkpoint.After
			c.want(exitcode.OK, "feeds rewind "+name+" --after snapshot --dry-run", skipped)
			c.want(exitcode.Usage, "feeds rewind "+name+" --after snapshot", skipped, "--yes")
			c.want(exitcode.Usage, "feeds create "+name+" --after snapshot", skipped, "--yes")
			if after := c.feed(name).Checkpoint.After; after != before {
				c.fail("without consent, the checkpoint of %s moved from %s to %s", name, before, after)
			}
			c.want(exitcode.OK, "feeds rewind "+name+" --after snapshot --yes")
		}
	})
}

func TestFeed_AMemberThatIsCutOffDoesNotResumeFromItsOwnCheckpoint(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.want(exitcode.OK, "feeds create out")
		c.post("/items", map[string]string{"id": "lamp"})
		pass(time.Second)

		// A recent request makes the member believe for a moment that it still has a quorum.
		away := c.machines[2]
		c.get(away, "/feeds/out/events")
		c.isolate(away, true, true)
		c.post("/feeds/out/checkpoint", api.Checkpoint{After: c.feed("out").Newest})
		c.want(exitcode.OK, "--endpoint "+c.url(c.machines[0])+" feeds create new")

		for range 2 {
			for _, path := range []string{"/feeds/out/events", "/feeds/new/events", "/feeds/new"} {
				// The test's client may give up before the member does.
				if r := c.get(away, path); r.status != http.StatusServiceUnavailable && r.status != 0 {
					c.fail("GET %s on the member that is cut off: %d %s", path, r.status, r.body)
				}
			}
			pass(settleTime)
		}
	})
}

func TestFeed_IsSlowWhileItsConsumerReadsButFallsBehind(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		c.want(exitcode.OK, "feeds create out")
		request, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, c.url(c.machines[1])+"/feeds/out/events?follow=true", nil)
		if err != nil {
			c.fail("%v", err)
		}
		stream, err := c.transport(c.dial).RoundTrip(request)
		if err != nil {
			c.fail("%v", err)
		}
		defer func() { _ = stream.Body.Close() }()
		go func() { _, _ = io.Copy(io.Discard, stream.Body) }()

		c.post("/items", map[string]string{"id": "lamp"})
		pass(30 * time.Second)
		if f := c.feed("out"); f.State != api.FeedNormal {
			c.fail("after 30 seconds, the feed is %s: %s", f.State, f.HeldBy)
		}

		pass(time.Minute)
		c.want(exitcode.OK, "feeds list", "slow", "has not acknowledged")

		c.post("/feeds/out/checkpoint", api.Checkpoint{After: c.feed("out").Newest})
		pass(settleTime)
		if f := c.feed("out"); f.State != api.FeedNormal {
			c.fail("after a checkpoint, the feed is %s: %s", f.State, f.HeldBy)
		}
	})
}
