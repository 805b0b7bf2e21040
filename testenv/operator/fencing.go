package operator

import (
	"net/http"
	"slices"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
)

// rewinding returns c, which rewinds the named feed, with a check of the fencing that must follow.
func (x *crossing) rewinding(feed string, c *command) *command {
	before, _, err := x.currentClient().CurrentFeed(x.t.Context(), feed)
	if err != nil || before.Checkpoint == nil {
		return c
	}

	c.then = func(r result) {
		if r.exit == exitcode.OK {
			x.checkFenced(before, c)
		}
	}
	return c
}

// checkFenced checks that a feed refuses the delayed checkpoints of a consumer that has missed the rewind by c, and still
// refuses keys other than the one that has claimed it. before is the feed as it was until then.
func (x *crossing) checkFenced(before api.Feed, c *command) {
	accepts := func(key string, body any) bool {
		return slices.ContainsFunc(x.view.Load().endpoints, func(endpoint string) bool {
			return x.exchangeAs(x.t.Context(), x.apps, key, http.MethodPost, endpoint+"/feeds/"+before.Name+"/checkpoint", body).succeeded()
		})
	}

	// The other operator may have removed the feed, and with it the claim.
	isClaimed := before.ClaimedBy != "" && !slices.Contains(c.tags, tagOverlap)
	if isClaimed && accepts(analystKey, map[string]bool{"dry_run": true}) {
		x.violate(NoMissedChange, "a feed's claim", c.tags, "%s accepts another key, although %s has claimed it", before.Name, before.ClaimedBy)
	}

	// The real consumer may be back at a recent position already, and repeating the stored position needs no epoch.
	for _, epoch := range []uint64{before.Checkpoint.Epoch, 0} {
		if accepts(apiKey, api.Checkpoint{After: before.Oldest, Epoch: epoch}) {
			x.violate(NoMissedChange, c.name, c.tags, "a delayed checkpoint with epoch %d has undone the rewind of %s", epoch, before.Name)
		}
	}
}
