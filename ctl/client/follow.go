package client

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// FeedQuery selects what Follow reads.
type FeedQuery struct {
	Feed string // api.DefaultFeed contains everything
	// After is a position: the id of any line of the feed. api.AfterSnapshot: all data, and then the changes. Empty: the
	// checkpoint, or near the end of the log.
	After string
	// Checkpoint stores the position of each batch that handle has accepted, at most once a second and at the end. The
	// next Follow without After continues there. The feed must be one with a checkpoint. If the API key may not store it,
	// Follow fails before it calls handle.
	Checkpoint bool

	// Only are further parameters of GET /feeds/{name}/events: collection, kind, item, prefix, user, mode.
	Only url.Values

	// Lost is called with the reason when a connection is lost, before Follow continues elsewhere. nil: it is not.
	Lost func(error)
	// Stranded is called with the last reason when every member has failed in turn, for example because none has a majority.
	// Follow keeps trying, and calls it again only after it has had a batch. nil: it is not called.
	Stranded func(error)
}

// Batch is the changes between two positions of a feed, in order. It may contain none.
type Batch struct {
	After   string // the position of the batch before, or where the member began
	Changes []api.Change
	// Position is that of the last change or later. A Follow that begins after it continues without a gap.
	Position string

	// Rewound marks the first batch after the feed was rewound or created again. After is then the new checkpoint, and not
	// the position of the batch before.
	Rewound bool
	// Epoch is that of the checkpoint which the batch follows: a rewind changes it. 0: it is not known.
	Epoch uint64
	// Failing, which is nil without FeedQuery.Checkpoint, shows operators why handle cannot accept the batch yet. handle calls
	// it after each failed attempt, with an error whose text has no secret; the next checkpoint clears it. If the result is
	// not nil, the feed was rewound: handle should give up the batch and return that error, and Follow continues.
	Failing func(error) error
	// Accepted, which is nil without FeedQuery.Checkpoint, lets the checkpoint pass the first n Changes even if handle never accepts
	// the whole batch. Their position is stored with the next call of Failing, or when Follow returns.
	Accepted func(n int)
	// Progress, which is nil without FeedQuery.Checkpoint, is for a handler that needs seconds for a batch, and is called
	// between its steps. It stores the position from Accepted if a checkpoint is due, and blocks while the feed is paused. If
	// the result is not nil, handle should give up the batch and return that error.
	Progress func() error
}

// GapError reports that lines of a feed were lost on their way.
type GapError struct {
	After, Want string // the position that the member continued from, and the one that the client has
	Sent, Got   uint64 // changes since then
}

func (e *GapError) Error() string {
	return fmt.Sprintf("the stream is incomplete: it contains %d changes after %s, %d arrived after %s", e.Sent, e.After, e.Got, e.Want)
}

// lookup describes Follow's latest lookup of the members. Without lookups, it would lose a cluster whose members are all replaced.
type lookup struct {
	at       time.Time
	position string // of the feed at that time
	members  int    // how many it found, or 0 if one has failed since
}

// interval returns how long l is valid if the feed is now at position. Lookups count towards the API key's rate limit, so they
// are frequent only while one replacement could leave no known member.
func (l lookup) interval(position string) time.Duration {
	const severalMembers = 3

	switch {
	case position == l.position: // A new member would have added a log entry, but a paused feed does not pass it.
		return time.Minute
	case l.members >= severalMembers:
		return 10 * time.Second
	}
	return time.Second
}

// afterRewind is how long Follow lets a member apply the rewind of a feed before it opens the stream again.
const afterRewind = 100 * time.Millisecond

// Follow calls handle with the changes of a feed, one batch after the other, until ctx ends or handle returns an error.
// If a connection is lost, Follow continues on another member after the last batch that handle has accepted: no change
// is left out, and none is passed twice. Other errors: *UnreachableError if no member responds at the beginning, and a
// *ProblemError that no other member can solve, such as api.CodeCompacted. Follow never skips changes.
//
// While handle runs, Follow reads up to 4 MiB ahead, and the next batch has everything that has arrived by then. With
// q.Checkpoint, it holds those changes back within about a second if the feed is paused.
//
// A member that is silent or cut off from the majority counts as a lost connection. If the feed is rewound, Follow continues
// at the new checkpoint, unless q has a position of its own and stores no checkpoint.
func (c *Client) Follow(ctx context.Context, q FeedQuery, handle func(Batch) error) error {
	places, err := c.Places(ctx)
	if err != nil {
		return err
	}
	endpoints := withPlaces(c.endpoints, places)
	stored := checkpoint{client: c, query: q, ownPosition: q.After != "" && !q.Checkpoint}
	defer stored.finish(ctx)
	var pause backoff
	listed, configured := lookup{at: time.Now(), members: len(places)}, c.endpoints
	failures := 0 // since the last batch
	for try := 0; ; try++ {
		if try == len(endpoints) { // some may have joined or moved since
			if now, err := c.members(ctx); err == nil {
				endpoints = now
			}
			try = 0
		}
		try = c.nextResponding(ctx, endpoints, try)
		var failed error // of handle
		start, at := time.Now(), endpoints[try]
		token := c.credentials().Token

		// The configured endpoints may lead only to a member that is cut off, so checkpoints go where the stream does.
		stored.client = c.at(endpoints...)
		stored.client.prefer(try)

		err := c.followAt(ctx, at, q, stored.opened, func(b Batch) error {
			if err := stored.authorize(ctx); err != nil {
				return err
			}

			failures = 0
			if b.Rewound, b.Epoch = stored.rewound, stored.epoch; q.Checkpoint {
				b.Failing = func(err error) error { return stored.failing(ctx, err) }
				b.Accepted = func(n int) { stored.pass(b.Changes[:n]) }
				b.Progress = func() error { return stored.progress(ctx) }
			}
			if failed = stored.holdBack(ctx, b, handle); failed != nil {
				return failed
			}
			if failed = handle(b); failed == nil {
				pause, q.After, stored.rewound = 0, b.Position, false
				failed = stored.reach(ctx, b.Position)
			}
			if failed == nil && time.Since(listed.at) >= listed.interval(b.Position) {
				if current, members, err := c.rediscover(ctx, at, configured); err == nil {
					listed.position, listed.members = b.Position, members
					c = current
					stored.client = c
					endpoints = c.endpoints
					try = 0 // where at is
				}
				listed.at = time.Now()
			}
			return failed
		})
		if isRewound(err) {
			if !stored.ownPosition {
				q.After = ""
				stored.rewind()
			}
			if err := Sleep(ctx, afterRewind); err != nil {
				return err
			}
			try-- // the member is not at fault
			continue
		}
		if failed != nil {
			return failed
		}
		if cause := context.Cause(ctx); cause != nil {
			return cause
		}
		if HasCode(err, api.CodeUnauthorized) && c.credentials().Token != token {
			try-- // The stream has outlived its key, and the member is not at fault.
			continue
		}
		if finalRefusal(err) {
			return err
		}
		if _, refused := errors.AsType[*ProblemError](err); !refused {
			err = unreachable("", failure{at.String(), err, time.Since(start)})
		}
		listed.members = 0
		if q.Lost != nil {
			q.Lost(err)
		}
		if failures++; failures == len(endpoints)+1 && q.Stranded != nil { // the first failure may be that of a restart
			q.Stranded(err)
		}
		if err := pause.beforeReconnect(ctx); err != nil {
			return err
		}
	}
}

// nextResponding returns try, unless that is the index of an advertised address which does not respond while another endpoint does.
// Behind a tunnel all advertised addresses may hang, and a stream would wait for each in turn.
func (c *Client) nextResponding(ctx context.Context, endpoints []*url.URL, try int) int {
	if cluster, _ := c.advertised.at(endpoints[try].Host); cluster == "" {
		return try
	}
	all := c.at(endpoints...)
	all.prefer(try)
	_ = all.preferAwake(ctx) // if none responds, the stream reports why
	return all.order()[0]
}

// members returns where members can be asked, the client's own endpoints first.
func (c *Client) members(ctx context.Context) ([]*url.URL, error) {
	places, err := c.Places(ctx)
	if err != nil {
		return nil, err
	}
	return withPlaces(c.endpoints, places), nil
}

// withPlaces returns a copy of endpoints, followed by those of places that it lacks.
func withPlaces(endpoints []*url.URL, places []Place) []*url.URL {
	all := slices.Clone(endpoints)
	for _, p := range places {
		for _, u := range p.endpoints {
			all = with(all, u)
		}
	}
	return all
}

// rediscover asks the member at working for the current members. It returns a client for that endpoint, those
// members and the configured endpoints, in this order, and the number of members.
func (c *Client) rediscover(ctx context.Context, working *url.URL, configured []*url.URL) (_ *Client, members int, _ error) {
	places, err := c.at(working).Places(ctx)
	if err != nil {
		return nil, 0, err
	}

	current := withPlaces([]*url.URL{working}, places)
	for _, u := range configured {
		current = with(current, u)
	}
	return c.at(current...), len(places), nil
}

// with returns all with u, once.
func with(all []*url.URL, u *url.URL) []*url.URL {
	if slices.ContainsFunc(all, func(have *url.URL) bool { return have.String() == u.String() }) {
		return all
	}
	return append(all, u)
}
