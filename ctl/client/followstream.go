package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// feedIdle is how long a stream may be silent. A member sends a line every second.
const feedIdle = 5 * time.Second

var errFeedIdle = fmt.Errorf("no data received for %s", feedIdle)

// followAt reads one stream to its end, and returns why it ended. opened may refuse the stream by its epoch.
//
// It reads ahead while handle runs. Otherwise a slow handler would get the member's small batches one at a time, and
// fall further behind with each of them.
func (c *Client) followAt(ctx context.Context, endpoint *url.URL, q FeedQuery, opened func(epoch uint64) error, handle func(Batch) error) error {
	streaming, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	idle := time.AfterFunc(feedIdle+EndpointTimeout, func() { cancel(errFeedIdle) })
	defer idle.Stop()

	query := url.Values{}
	maps.Copy(query, q.Only)
	maps.Copy(query, values("follow", "true", "after", q.After))
	resp, err := c.send(streaming, resolve(endpoint, feedPath(q.Feed)+"/events", query), api.NDJSONType)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }() // It was only read.

	epoch, _ := strconv.ParseUint(resp.Header.Get(api.HeaderFeedEpoch), 10, 64) // Without the header, the epoch is 0.
	if err := opened(epoch); err != nil {
		return err
	}

	stream := feedStream{endpoint: endpoint, response: resp, idle: idle}
	if q.After != api.AfterSnapshot {
		stream.position = q.After
	}

	arrived := newBacklog()
	var reader sync.WaitGroup
	reader.Go(func() { arrived.end(stream.readInto(streaming, arrived)) })
	defer func() {
		cancel(nil)
		arrived.end(context.Canceled)
		reader.Wait()
	}()

	for ctx.Err() == nil {
		b, err := arrived.take()
		if err != nil {
			return err
		}
		if err := handle(b); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// feedStream is an open response with the lines of a change feed.
type feedStream struct {
	endpoint *url.URL
	response *http.Response
	idle     *time.Timer // ends the request when it fires
	position string      // of the last batch, or "" if the member chooses where to begin
}

// readInto adds each batch to arrived once its resolved line confirms that nothing is missing. It returns why the
// stream has ended.
func (s *feedStream) readInto(ctx context.Context, arrived *backlog) error {
	lines := bufio.NewScanner(s.response.Body)
	lines.Buffer(nil, maxLineBytes)

	var changes []api.Change
	size := 0
	for lines.Scan() {
		s.idle.Reset(feedIdle)
		var line api.Change
		if err := json.Unmarshal(lines.Bytes(), &line); err != nil {
			return cmp.Or(lines.Err(), foreignErrorf("the stream contains an invalid line: %v", err))
		}

		switch line.Kind {
		default:
			changes = append(changes, line)
			size += len(lines.Bytes())
		case api.KindEnd:
			return &ProblemError{Endpoint: s.endpoint.Host, Member: s.response.Header.Get(api.HeaderMember), Problem: line.Problem}
		case api.KindResolved:
			if err := s.advance(line, len(changes)); err != nil {
				return err
			}

			s.idle.Stop() // A full backlog is not the member's fault.
			if err := arrived.add(Batch{After: line.After, Changes: changes, Position: line.ID}, size); err != nil {
				return err
			}
			s.idle.Reset(feedIdle)

			changes = nil
			size = 0
		}
	}
	return cmp.Or(context.Cause(ctx), lines.Err(), errStreamEnded)
}

// advance moves to the position of a resolved line. It returns a *GapError unless the line continues the previous one,
// and counts the changes that were received.
func (s *feedStream) advance(resolved api.Change, received int) error {
	isComplete := resolved.Events != nil && *resolved.Events == uint64(received)
	continues := s.position == "" || s.position == resolved.After
	if !isComplete || !continues {
		return &GapError{After: resolved.After, Want: s.position, Sent: *cmp.Or(resolved.Events, new(uint64)), Got: uint64(received)}
	}

	s.position = resolved.ID
	return nil
}
