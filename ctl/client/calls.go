package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/tidaldb/tidal/daemon/api"
)

// What follows are the requests that one member answers: reads go to the endpoint that responds first, changes are sent
// once.

// Members reads the roster as one member has applied it. A member that has yet to join has an empty one, which is returned only
// if no other endpoint has more.
func (c *Client) Members(ctx context.Context) (api.Members, Source, error) {
	const path = "/cluster/members"
	first, source, err := get[api.Members](ctx, c, path, nil)
	if err != nil || len(first.Members) > 0 || len(c.endpoints) == 1 {
		return first, source, err
	}

	ctx, cancel := c.forEndpoint(ctx)
	defer cancel()
	other, otherSource, err := race(ctx, c, func(ctx context.Context, endpoint *url.URL) (api.Members, Source, error) {
		roster, source, err := getAt[api.Members](ctx, c, endpoint, path, nil)
		if err == nil && len(roster.Members) == 0 {
			err = foreignErrorf("the member does not belong to a cluster")
		}
		return roster, source, err
	})
	if err != nil {
		return first, source, nil
	}
	return other, otherSource, nil
}

// Promote moves leadership to a member. It is sent to one endpoint after the other as long as certainly
// nothing was begun. Errors: *ProblemError, *UnreachableError, *LostError with req.OperationID.
func (c *Client) Promote(ctx context.Context, req api.PromoteRequest) (api.Promoted, Source, error) {
	return change[api.Promoted](ctx, c, "/cluster/promote", req, req.OperationID)
}

// BeginPromote is Promote without waiting for its end.
func (c *Client) BeginPromote(ctx context.Context, req api.PromoteRequest) (api.Operation, Source, error) {
	req.NoWait = true
	return change[api.Operation](ctx, c, "/cluster/promote", req, req.OperationID)
}

// Partition cuts members off from each other. Errors as of Promote.
func (c *Client) Partition(ctx context.Context, req api.PartitionRequest) (api.Partitioned, Source, error) {
	return change[api.Partitioned](ctx, c, "/cluster/partition", req, req.OperationID)
}

// Faults reads the active faults, as one member has collected them from all.
func (c *Client) Faults(ctx context.Context) (api.Faults, Source, error) {
	return get[api.Faults](ctx, c, "/cluster/faults", nil)
}

// ChangeMember promotes, removes or replaces a member, as verb says. It is sent to one endpoint after the
// other as long as certainly nothing was begun. Errors: *ProblemError, *UnreachableError, *LostError with
// req.OperationID.
func (c *Client) ChangeMember(ctx context.Context, verb string, req api.MemberRequest) (api.MemberChanged, Source, error) {
	return change[api.MemberChanged](ctx, c, "/cluster/members/"+segment(verb), req, req.OperationID)
}

// BeginChangeMember is ChangeMember without waiting for its end.
func (c *Client) BeginChangeMember(ctx context.Context, verb string, req api.MemberRequest) (api.Operation, Source, error) {
	req.NoWait = true
	return change[api.Operation](ctx, c, "/cluster/members/"+segment(verb), req, req.OperationID)
}

// Invite sends seeds to a member that belongs to no cluster yet. It may be repeated.
func (c *Client) Invite(ctx context.Context, req api.SeedRequest) (api.Seeded, Source, error) {
	return change[api.Seeded](ctx, c, "/cluster/seeds", req, "")
}

// LocalStatus reads a member's own status. It returns a *ReleaseError if the member runs an unsupported release.
func (c *Client) LocalStatus(ctx context.Context) (api.LocalStatus, Source, error) {
	s, source, err := get[api.LocalStatus](ctx, c, "/cluster/status/local", nil)
	if err == nil && !c.anyRelease && isOutdated(s.Capabilities) {
		return api.LocalStatus{}, source, &ReleaseError{Member: s.Name}
	}
	return s, source, err
}

// Why reads which gates hold a member back.
func (c *Client) Why(ctx context.Context, name string) (api.Why, Source, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()

	// The member asks the leader, and that asks the voters, which can outlast EndpointTimeout. An endpoint that hangs must not.
	if err := c.preferAwake(ctx); err != nil {
		return api.Why{}, Source{}, err
	}
	return getPatiently[api.Why](ctx, c, "/cluster/why/"+segment(name), nil)
}

// Reseed asks for the checks of a reseed: req is a dry run. Errors as of Promote.
func (c *Client) Reseed(ctx context.Context, req api.ReseedRequest) (api.Reseeded, Source, error) {
	return change[api.Reseeded](ctx, c, "/cluster/reseed", req, req.OperationID)
}

// BeginReseed has a member's data replaced by that of another one, and does not wait for it. Errors as of
// Promote.
func (c *Client) BeginReseed(ctx context.Context, req api.ReseedRequest) (api.Operation, Source, error) {
	req.NoWait = true
	return change[api.Operation](ctx, c, "/cluster/reseed", req, req.OperationID)
}

// Verify has the members compare their states. It is safe to repeat. Errors as of Promote.
func (c *Client) Verify(ctx context.Context, req api.VerifyRequest) (api.Verified, Source, error) {
	return change[api.Verified](ctx, c, "/cluster/verify", req, "")
}

// ClearKept removes the replaced data that a member kept. Errors as of Promote.
func (c *Client) ClearKept(ctx context.Context, req api.ClearRequest) (api.Cleared, Source, error) {
	return change[api.Cleared](ctx, c, "/cluster/quarantine/clear", req, req.OperationID)
}

// ResetShard lets a shard that has lost all its copies begin again, without its items. Errors as of Promote.
func (c *Client) ResetShard(ctx context.Context, req api.ShardResetRequest) (api.ShardReset, Source, error) {
	return change[api.ShardReset](ctx, c, "/cluster/shards/reset", req, req.OperationID)
}

// Feeds lists the change feeds as one member sees them.
func (c *Client) Feeds(ctx context.Context) (api.Feeds, Source, error) {
	return get[api.Feeds](ctx, c, "/feeds", nil)
}

// Feed reads the state of a change feed.
func (c *Client) Feed(ctx context.Context, name string) (api.Feed, Source, error) {
	return get[api.Feed](ctx, c, feedPath(name), nil)
}

// PutFeed creates a change feed, or replaces its settings. It is safe to repeat. Errors as of Promote.
func (c *Client) PutFeed(ctx context.Context, name string, req api.FeedRequest) (api.Feed, Source, error) {
	return changeBy[api.Feed](ctx, c, http.MethodPut, feedPath(name), req, "")
}

// RemoveFeed removes a change feed with its checkpoint, and returns it as it was. Errors as of Promote.
func (c *Client) RemoveFeed(ctx context.Context, name string) (api.Feed, Source, error) {
	return changeBy[api.Feed](ctx, c, http.MethodDelete, feedPath(name), nil, "")
}

// Checkpoint stores the progress of the consumer of a change feed. It is safe to repeat. Errors as of Promote.
func (c *Client) Checkpoint(ctx context.Context, name string, p api.Checkpoint) (api.Feed, Source, error) {
	return change[api.Feed](ctx, c, feedPath(name)+"/checkpoint", p, "")
}

// CheckConsumer returns a *ProblemError with api.CodeNotAllowed if the client's API key may not store the checkpoint of
// a change feed. It changes nothing, and does not claim the feed. Other errors as of Checkpoint.
func (c *Client) CheckConsumer(ctx context.Context, name string) error {
	_, _, err := change[api.Feed](ctx, c, feedPath(name)+"/checkpoint", map[string]bool{"dry_run": true}, "")
	if HasCode(err, api.CodeBadRequest) { // During a rolling upgrade, the leader may not support the dry run yet.
		return nil
	}
	return err
}

func feedPath(name string) string { return "/feeds/" + segment(name) }

// Item reads an item from the state of one member, once that has applied minIndex. Any endpoint passes the request on.
func (c *Client) Item(ctx context.Context, collection, id, member string, minIndex uint64) (api.ItemAnswer, Source, error) {
	query := url.Values{"collection": {collection}, "region": {member}, "min_index": {strconv.FormatUint(minIndex, 10)}}
	return get[api.ItemAnswer](ctx, c, "/items/"+segment(id), query)
}

// Search finds items. The member that answers is the one that is asked, or the parameter region.
func (c *Client) Search(ctx context.Context, query url.Values) (api.SearchAnswer, Source, error) {
	return get[api.SearchAnswer](ctx, c, "/search", query)
}
