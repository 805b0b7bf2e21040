package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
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
	// next Follow without After continues there. The feed must be one with a checkpoint.
	Checkpoint bool

	// Only are further parameters of GET /feeds/{name}/events: collection, kind, item, prefix, user, mode.
	Only url.Values

	// Lost is called with the reason when a connection is lost, before Follow continues elsewhere. nil: it is not.
	Lost func(error)
}

// Batch is the changes between two positions of a feed, in order. It may contain none.
type Batch struct {
	After   string // the position of the batch before, or where the member began
	Changes []api.Change
	// Position is that of the last change or later. A Follow that begins after it continues without a gap.
	Position string
}

// GapError reports that lines of a feed were lost on their way.
type GapError struct {
	After, Want string // the position that the member continued from, and the one that the client has
	Sent, Got   uint64 // changes since then
}

func (e *GapError) Error() string {
	return fmt.Sprintf("the stream is incomplete: it contains %d changes after %s, %d arrived after %s", e.Sent, e.After, e.Got, e.Want)
}

// feedIdle is how long a feed may be silent: a member sends a line every second.
const feedIdle = 5 * time.Second

// rosterEvery is how often Follow asks the member that it reads which members there are. After months, all those of the
// configuration may be gone.
const rosterEvery = time.Minute

// errFeedIdle: a member sent nothing for too long.
var errFeedIdle = fmt.Errorf("no line for %s", feedIdle)

// Follow calls handle with the changes of a feed, one batch after the other, until ctx ends or handle returns an error.
// If a connection is lost, Follow continues on another member after the last batch that handle has accepted: no change
// is left out, and none is passed twice. Other errors: *UnreachableError if no member responds at the beginning, and a
// *ProblemError that no other member can solve, such as api.CodeCompacted. Follow never skips changes.
func (c *Client) Follow(ctx context.Context, q FeedQuery, handle func(Batch) error) error {
	endpoints, err := c.members(ctx)
	if err != nil {
		return err
	}
	stored := checkpoint{client: c, query: q}
	defer stored.finish(ctx)
	pause, listed, configured := followAgain, time.Now(), c.endpoints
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
		err := c.followAt(ctx, at, q, func(b Batch) error {
			if failed = handle(b); failed == nil {
				pause, q.After = followAgain, b.Position
				failed = stored.reach(ctx, b.Position)
			}
			if failed == nil && time.Since(listed) >= rosterEvery {
				if now, err := c.at(at).members(ctx); err == nil {
					for _, u := range configured {
						now = with(now, u)
					}
					c = c.at(now...)
					stored.client, endpoints, try = c, now, 0 // where at is
				}
				listed = time.Now()
			}
			return failed
		})
		if failed != nil {
			return failed
		}
		if cause := context.Cause(ctx); cause != nil {
			return cause
		}
		problem, refused := errors.AsType[*ProblemError](err)
		switch {
		case refused && !problem.otherMayAnswer():
			return problem
		case !refused:
			err = &UnreachableError{Tried: []Attempt{classify(at.String(), err, time.Since(start))}}
		}
		if q.Lost != nil {
			q.Lost(err)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(pause + rand.N(pause)):
		}
		pause = min(2*pause, followAgainMax)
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

// checkpoint stores the progress of a consumer.
type checkpoint struct {
	client     *Client
	query      FeedQuery
	at, stored string // the position that was reached, and the one that was stored
	last       time.Time
}

// checkpointEvery is the least time between two checkpoints.
const checkpointEvery = time.Second

// reach notes a position, and stores it if it is time. Only an error that no repetition can solve is returned.
func (p *checkpoint) reach(ctx context.Context, position string) error {
	if p.at = position; !p.query.Checkpoint || p.at == p.stored || time.Since(p.last) < checkpointEvery {
		return nil
	}
	p.last = time.Now()
	ctx, cancel := context.WithTimeout(ctx, ReadTimeout)
	defer cancel()
	_, _, err := p.client.Checkpoint(ctx, p.query.Feed, api.Checkpoint{After: p.at})
	if err == nil {
		p.stored = p.at
		return nil
	}
	if refused, ok := errors.AsType[*ProblemError](err); ok && !refused.otherMayAnswer() {
		return refused
	}
	if p.query.Lost != nil {
		p.query.Lost(err)
	}
	return nil // the next one contains this one
}

// finish stores what was reached last, also after ctx has ended.
func (p *checkpoint) finish(ctx context.Context) {
	p.last = time.Time{}
	_ = p.reach(context.WithoutCancel(ctx), p.at)
}

// members returns where members can be asked, the client's own endpoints first.
func (c *Client) members(ctx context.Context) ([]*url.URL, error) {
	places, err := c.Places(ctx)
	if err != nil {
		return nil, err
	}
	all := slices.Clone(c.endpoints)
	for _, p := range places {
		for _, u := range p.endpoints {
			all = with(all, u)
		}
	}
	return all, nil
}

// with returns all with u, once.
func with(all []*url.URL, u *url.URL) []*url.URL {
	if slices.ContainsFunc(all, func(have *url.URL) bool { return have.String() == u.String() }) {
		return all
	}
	return append(all, u)
}

// followAt reads one stream to its end, and returns why it ended.
func (c *Client) followAt(ctx context.Context, endpoint *url.URL, q FeedQuery, handle func(Batch) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	idle := time.AfterFunc(feedIdle+EndpointTimeout, func() { cancel(errFeedIdle) })
	defer idle.Stop()

	v := maps.Clone(q.Only)
	if v == nil {
		v = url.Values{}
	}
	v.Set("follow", "true")
	if q.After != "" {
		v.Set("after", q.After)
	}
	target := endpoint.JoinPath(feedPath(q.Feed), "events")
	target.RawQuery = v.Encode()
	resp, err := c.send(ctx, target, api.NDJSONType)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, maxLineBytes)
	b := Batch{Position: q.After}
	if q.After == api.AfterSnapshot {
		b.Position = ""
	}
	for lines.Scan() {
		idle.Reset(feedIdle)
		var change api.Change
		if err := json.Unmarshal(lines.Bytes(), &change); err != nil {
			return cmp.Or(lines.Err(), error(&foreignError{fmt.Sprintf("the stream contains an invalid line: %v", err)}))
		}
		switch change.Kind {
		default:
			b.Changes = append(b.Changes, change)
		case api.KindEnd:
			return &ProblemError{Endpoint: endpoint.Host, Member: resp.Header.Get(api.HeaderMember), Problem: change.Problem}
		case api.KindResolved:
			if have := uint64(len(b.Changes)); change.Events == nil || *change.Events != have || b.Position != "" && b.Position != change.After {
				return &GapError{After: change.After, Want: b.Position, Sent: *cmp.Or(change.Events, new(uint64)), Got: have}
			}
			b.After, b.Position = change.After, change.ID
			idle.Stop() // handle takes the time that it needs
			if err := handle(b); err != nil {
				return err
			}
			idle.Reset(feedIdle)
			b.Changes = nil
		}
	}
	return cmp.Or(context.Cause(ctx), lines.Err(), errStreamEnded)
}
