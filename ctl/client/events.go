package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// streamIdle is how long a stream may be silent: a member sends a heartbeat every five seconds.
	streamIdle = 15 * time.Second

	// maxLineBytes bounds one event.
	maxLineBytes = 1 << 20
)

// Place is a member and where it can be asked.
type Place struct {
	Member    string
	endpoints []*url.URL // at least one; those that the client was given come first
	router    *router    // nil: the cluster is not initialized
}

// placesGrace is how long Places waits for the other endpoints once it has a roster.
const placesGrace = 500 * time.Millisecond

// Places finds every member of the cluster. It asks all endpoints at once for their identity, and takes the addresses
// of the other members from the roster. It returns the members by name, placesGrace after the first response, or
// after EndpointTimeout without one; the error is that of a read.
func (c *Client) Places(ctx context.Context) ([]Place, error) {
	caller := ctx
	ctx, cancel := c.forEndpoint(ctx)
	defer cancel()
	ctx, opened := watchOpening(ctx)
	answers := make([]outcome[api.Members], len(c.endpoints))
	var asked sync.WaitGroup
	var first sync.Once
	stopGrace := func() {} // set by first
	for i, endpoint := range c.endpoints {
		asked.Go(func() {
			a, start := &answers[i], time.Now()
			a.value, a.source, a.err = getAt[api.Members](ctx, c, endpoint, "/cluster/members", nil)
			a.endpoint, a.address, a.took = i, endpoint.String(), time.Since(start)
			if a.err == nil {
				first.Do(func() { stopGrace = opened.after(placesGrace, cancel) })
			}
		})
	}
	asked.Wait()
	stopGrace()
	if err := context.Cause(caller); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return nil, err
	}
	places := c.places(answers)
	if len(places) == 0 {
		return nil, verdict(failuresOf(answers))
	}
	return places, nil
}

// places sorts what the endpoints answered by member.
func (c *Client) places(answers []outcome[api.Members]) []Place {
	at := map[string][]*url.URL{}
	add := func(member string, u *url.URL) { at[member] = with(at[member], u) }
	for _, a := range answers {
		p, ok := errors.AsType[*ProblemError](a.err)
		switch {
		case a.err == nil:
			add(a.source.Member, c.endpoints[a.endpoint])
		case ok && p.Member != "" && p.otherMayAnswer(): // it was removed, and still has its own events and operations
			add(p.Member, c.endpoints[a.endpoint])
		}
	}
	var relays []*url.URL
	for _, a := range answers {
		if a.err != nil {
			continue
		}
		cluster := a.value.ClusterID
		if cluster != "" {
			relays = append(relays, c.endpoints[a.endpoint])
		}
		for _, m := range a.value.Roster.Members {
			add(m.Name, c.advertisedURL(c.endpoints[a.endpoint].Scheme, m.HTTPAddr, cluster))
		}
	}
	var places []Place
	for _, member := range slices.Sorted(maps.Keys(at)) {
		p := Place{Member: member, endpoints: at[member]}
		if len(relays) > 0 {
			p.router = &router{relays: without(relays, p.endpoints)}
		}
		places = append(places, p)
	}
	return places
}

// advertisedURL returns the URL of an address from the roster of cluster, which is empty if that is not initialized. Unless
// the address is also an endpoint, only a member of that cluster gets requests there from now on.
func (c *Client) advertisedURL(scheme, host, cluster string) *url.URL {
	c.advertised.add(host, cluster)
	return &url.URL{Scheme: scheme, Host: host}
}

// without returns the URLs of all that are not among others.
func without(all, others []*url.URL) []*url.URL {
	return slices.DeleteFunc(slices.Clone(all), func(u *url.URL) bool {
		return slices.ContainsFunc(others, func(other *url.URL) bool { return other.String() == u.String() })
	})
}

// EventQuery chooses events of one member: the first Limit after After, or the newest Limit where
// After is empty.
type EventQuery struct {
	After string
	Limit int
}

func (q EventQuery) values() url.Values {
	return values("limit", strconv.Itoa(q.Limit), "after", q.After)
}

// StoredEvents returns one member's newest limit events from since to until inclusive, oldest first. Unlike Events,
// it includes those from before a restart. A zero time leaves that end open. A member that stores no events rejects
// the request with status 400.
func (c *Client) StoredEvents(ctx context.Context, p Place, since, until time.Time, limit int) ([]api.Event, error) {
	query := values("limit", strconv.Itoa(limit), "since", since.UTC().Format(time.RFC3339Nano))
	if !until.IsZero() {
		query.Set("until", until.UTC().Format(time.RFC3339Nano))
	}
	return c.readEvents(ctx, p, query)
}

// Events reads what one member saw, oldest first. Where the member does not reach back to After any
// more, the first event says so (api.EventsLost), and what it still has follows. Errors: *ProblemError,
// *UnreachableError.
func (c *Client) Events(ctx context.Context, p Place, q EventQuery) ([]api.Event, error) {
	return c.readEvents(ctx, p, q.values())
}

func (c *Client) readEvents(ctx context.Context, p Place, query url.Values) ([]api.Event, error) {
	routes, err := c.routes(ctx, p)
	if err != nil {
		return nil, err
	}
	var tried []failure
	for _, endpoint := range routes {
		start := time.Now()
		events, err := c.eventsAt(ctx, endpoint, p.Member, query)
		if problem, ok := errors.AsType[*ProblemError](err); ok {
			if problem.Problem.Code != api.CodeCompacted || problem.Problem.Floor == "" {
				return nil, problem
			}
			lost := lostEvent(p.Member, query.Get("after"), problem.Problem)
			events, err = c.eventsAt(ctx, endpoint, p.Member, values("limit", query.Get("limit"), "after", lost.ID))
			if len(events) > 0 {
				lost.At = events[0].At // it must come before them, even if clocks differ
			}
			events = append([]api.Event{lost}, events...)
		}
		if err == nil {
			return events, nil
		}
		if cause := context.Cause(ctx); cause != nil {
			return nil, cause
		}
		tried = append(tried, failure{addressOf(endpoint), err, time.Since(start)})
	}
	return nil, unreachable(p.Member, tried...)
}

func (c *Client) eventsAt(ctx context.Context, endpoint *url.URL, member string, query url.Values) ([]api.Event, error) {
	ctx, cancel := c.forEndpoint(ctx)
	defer cancel()
	_, body, err := c.fetchFrom(ctx, member, resolve(endpoint, "/cluster/events", query))
	if err != nil {
		return nil, err
	}
	var events []api.Event
	for dec := json.NewDecoder(bytes.NewReader(body)); dec.More(); {
		var e api.Event
		if err := dec.Decode(&e); err != nil {
			return nil, foreignErrorf("invalid response from /cluster/events: %v", err)
		}
		events = append(events, e)
	}
	return events, nil
}

// lostEvent returns an event that stands for those that a member no longer has.
func lostEvent(member, after string, p *api.Problem) api.Event {
	fields, _ := json.Marshal(map[string]string{"after": after, "floor": p.Floor}) // strings cannot fail
	return api.Event{ID: p.Floor, At: time.Now().UTC(), Member: member, Kind: api.EventsLost, Level: "warn", Text: p.Detail, Fields: fields}
}

// FollowEvents calls handle with every event of one member as it arrives, beginning as Events does. If the connection
// is lost, it continues after the last event, through the next endpoint of the member, and calls lost with the
// reason. It skips heartbeats. It returns the error of handle, the cause of ctx, or a *ProblemError if another
// attempt would not help.
func (c *Client) FollowEvents(ctx context.Context, p Place, q EventQuery, handle func(api.Event) error, lost func(error)) error {
	var pause backoff
	for try := 0; ; try++ {
		var failed error // of handle
		err := c.streamOf(ctx, p, try, q, func(e api.Event) error {
			pause, q.After = 0, e.ID
			if e.Kind != api.EventHeartbeat {
				failed = handle(e)
			}
			return failed
		})
		if failed != nil {
			return failed
		}
		if cause := context.Cause(ctx); cause != nil {
			return cause
		}
		if problem, ok := errors.AsType[*api.Problem](err); ok && problem.Code == api.CodeCompacted && problem.Floor != "" {
			e := lostEvent(p.Member, q.After, problem)
			if err := handle(e); err != nil {
				return err
			}
			q.After = e.ID
			try-- // the endpoint is right
			continue
		}

		// A member that has been replaced numbers its events from the beginning.
		if problem, ok := errors.AsType[*api.Problem](err); ok && problem.Field == "after" && try > 0 && q.After != "" {
			q = EventQuery{Limit: api.MaxEventsLimit}
			continue
		}
		if finalRefusal(err) {
			return err
		}
		lost(err)
		if err := pause.beforeReconnect(ctx); err != nil {
			return err
		}
	}
}

// streamOf reads one stream of the member of p to its end; try selects among its routes. The error is a *ProblemError or
// an *UnreachableError, unless ctx has ended.
func (c *Client) streamOf(ctx context.Context, p Place, try int, q EventQuery, handle func(api.Event) error) error {
	routes, err := c.routes(ctx, p)
	if err != nil {
		return err
	}
	start, route := time.Now(), routes[try%len(routes)]
	err = c.stream(ctx, route, p.Member, q, handle)
	if _, refused := errors.AsType[*ProblemError](err); refused {
		return err
	}
	return unreachable(p.Member, failure{addressOf(route), err, time.Since(start)})
}

// errStreamEnded: the member ended the stream because it is stopping.
var errStreamEnded = errors.New("the member ended the stream")

// errStreamIdle: not even a heartbeat came.
var errStreamIdle = fmt.Errorf("no event or heartbeat for %s", streamIdle)

// stream reads one stream to its end, and returns why it ended.
func (c *Client) stream(ctx context.Context, endpoint *url.URL, member string, q EventQuery, handle func(api.Event) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	idle := time.AfterFunc(streamIdle, func() { cancel(errStreamIdle) })
	defer idle.Stop()

	v := q.values()
	v.Set("follow", "true")
	resp, err := c.send(ctx, resolve(endpoint, "/cluster/events", v), api.NDJSONType)
	if err != nil {
		return sentBy(member, nil, err)
	}
	defer resp.Body.Close()
	if err := sentBy(member, resp.Header, nil); err != nil {
		return err
	}
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, maxLineBytes)
	for lines.Scan() {
		idle.Reset(streamIdle)
		var e api.Event
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			if !lines.Scan() && lines.Err() != nil { // the connection broke within the line
				return lines.Err()
			}
			return foreignErrorf("the stream contains an invalid event: %v", err)
		}
		if err := handle(e); err != nil {
			return err
		}
	}
	return cmp.Or(context.Cause(ctx), lines.Err(), errStreamEnded)
}
