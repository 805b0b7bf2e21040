package eventhub

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/verbatim"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

const (
	sendEvery   = time.Second
	sendPause   = 30 * time.Second // the longest one between two attempts
	sendTimeout = 10 * time.Second
	sendBytes   = api.MaxPublishBytes / 2
)

// Target is another hub, which receives a copy of every event.
type Target struct {
	URL string
	// Key returns the API key. It is called for every request, as the key may be replaced. nil: there is none.
	Key func() (string, error)
}

// sender copies events to a hub, on the leader. The history of this hub is the queue: the number of an event is its revision
// here, and the other hub knows the last number that it has. So a new leader continues where the former one stopped.
type sender struct {
	hub    *Hub
	target Target
	client *http.Client

	term   uint64 // in which next is known; 0: in none
	next   uint64 // revision to send next
	beat   time.Time
	failed string // the last error that was logged

	audited time.Time       // when the other hub was last asked about the clusters that need no heartbeats
	futile  map[string]lack // by cluster: what sending its event again has not repaired
	retried time.Time       // when futile was emptied
}

// run sends until ctx ends.
func (s *sender) run(ctx context.Context) {
	pause := sendEvery
	for beat.Sleep(ctx, pause) {
		err := s.round(ctx, s.hub.opts.Term())
		switch {
		case ctx.Err() != nil:
			return
		case err == nil && s.failed != "":
			s.hub.opts.Logger.Info("the event hub responds again", slog.String("url", s.target.URL))
			s.failed = ""
		case err != nil && err.Error() != s.failed:
			s.failed = err.Error()
			s.hub.opts.Logger.Warn("events wait for an event hub", slog.String("url", s.target.URL), slog.Any("err", err))
		}
		if pause = min(2*pause, sendPause); err == nil {
			pause = sendEvery
		}
	}
}

// round sends what the other hub does not have yet.
func (s *sender) round(ctx context.Context, term uint64) error {
	if term == 0 {
		s.term = 0
		return nil
	}
	if s.term != term {
		if err := s.locate(ctx); err != nil {
			return err
		}
		s.term = term
	}
	for {
		events, next, err := s.gather()
		if err != nil || len(events) == 0 {
			return cmp.Or(err, s.heartbeat(ctx))
		}
		if err := s.deliver(ctx, events); err != nil {
			return err
		}
		s.next = next
	}
}

// deliver sends events. If the other hub refuses the request for what it contains, only the events that it refuses alone are
// left out.
func (s *sender) deliver(ctx context.Context, events []api.PublishedEvent) error {
	out, err := s.post(ctx, events)
	p, refused := errors.AsType[*api.Problem](err)
	refused = refused && (p.Status == http.StatusBadRequest || p.Status == http.StatusRequestEntityTooLarge)
	switch n := len(events); {
	case refused && n > 1:
		if err := s.deliver(ctx, events[:n/2]); err != nil {
			return err // the others must not overtake these
		}
		return s.deliver(ctx, events[n/2:])
	case refused:
		s.leftOut(events[0], p.Detail)
		return nil
	}
	for _, r := range out.Refused {
		if r.Record >= 0 && r.Record < len(events) { // another server may respond with anything
			s.leftOut(events[r.Record], r.Detail)
		}
	}
	return err
}

func (s *sender) leftOut(e api.PublishedEvent, detail string) {
	s.hub.opts.Logger.Warn("an event hub has refused an event", slog.String("url", s.target.URL), slog.String("cluster", e.Cluster), slog.String("detail", detail))
}

// locate asks the other hub for the last event that it has from here.
func (s *sender) locate(ctx context.Context) error {
	// A heartbeat would end the silence of a cluster there. The events of silent clusters may be sent again: a hub recognises
	// them.
	clusters, err := s.clusters(func(r entity.EventRow) bool { return r.Kind != api.SilentEvent })
	if err != nil {
		return err
	}
	s.next = 1
	for part := range slices.Chunk(clusters, batch) {
		out, err := s.post(ctx, part)
		if err != nil {
			return err
		}
		for _, last := range out.Last {
			s.next = max(s.next, last+1)
		}
	}
	s.beat = s.hub.opts.Now()
	return nil
}

// heartbeat reports the clusters that are not silent, three times within the shortest time that any has announced. The
// responses show whether the other hub has lost events.
func (s *sender) heartbeat(ctx context.Context) error {
	shortest := uint64(time.Minute.Milliseconds())
	now := s.hub.opts.Now()
	audit := now.Sub(s.audited) >= auditEvery
	live, err := s.clusters(func(r entity.EventRow) bool {
		if r.Expect == 0 || r.Kind == api.SilentEvent {
			return audit && r.Kind != api.SilentEvent
		}
		shortest = min(shortest, r.Expect)
		return true
	})
	if err != nil || now.Sub(s.beat) < time.Duration(shortest)*time.Millisecond/3 {
		return err
	}
	lacks, err := s.probe(ctx, live)
	if err != nil {
		return err
	}
	if s.beat = now; audit {
		s.audited = now
	}
	return s.repair(ctx, lacks, now)
}

// clusters returns a heartbeat for each existing cluster that is wanted.
func (s *sender) clusters(want func(entity.EventRow) bool) (all []api.PublishedEvent, err error) {
	state, err := s.hub.opts.State()
	if err != nil {
		return nil, err
	}
	defer state.Close()
	numbering := string(state.Epoch().History)
	err = state.Rows(func(r entity.EventRow) {
		if r.Exists() && want(r) {
			all = append(all, api.PublishedEvent{Cluster: strings.Clone(r.Cluster), Numbering: numbering})
		}
	})
	return all, err
}

// gather returns the next events, and the revision after them. If the history no longer has them all, it begins with the
// rows that changed before the history.
func (s *sender) gather() (all []api.PublishedEvent, next uint64, err error) {
	state, err := s.hub.opts.State()
	if err != nil {
		return nil, 0, err
	}
	defer state.Close()
	hub, numbering, size := state.Hub(), string(state.Epoch().History), 0
	add := func(r entity.EventRow) {
		if !r.Exists() {
			return
		}
		e, err := copied(r, numbering)
		if err != nil {
			s.leftOut(e, err.Error())
			return
		}
		all = append(all, e)
		size += len(r.Text) + len(r.Labels) + len(r.State) + 300
	}
	if next = s.next; next < hub.First {
		var rows []entity.EventRow
		err := state.Rows(func(r entity.EventRow) {
			if r.Revision >= next && r.Revision < hub.First {
				r.Event = entity.Event{Cluster: strings.Clone(r.Cluster)}
				rows = append(rows, r)
			}
		})
		slices.SortFunc(rows, func(a, b entity.EventRow) int { return cmp.Compare(a.Revision, b.Revision) })
		for _, r := range rows {
			if len(all) == batch || size > sendBytes {
				return all, next, err
			}
			row, bad := state.Row(r.Cluster)
			if bad != nil {
				return nil, 0, bad
			}
			add(row)
			next = r.Revision + 1
		}
		next = hub.First
	}
	for ; err == nil && next <= hub.Revision && len(all) < batch && size <= sendBytes; next++ {
		err = state.Change(next, func(c entity.EventChange) { add(c.Row) })
	}
	return all, next, err
}

// copied returns an event as another hub receives it.
func copied(r entity.EventRow, numbering string) (api.PublishedEvent, error) {
	e, err := decoded(appendRow(nil, r))
	return api.PublishedEvent{
		Cluster: e.Cluster, Kind: e.Kind, Health: e.Health, Text: e.Text, Labels: e.Labels, State: e.State, Expect: e.Expect, At: &e.At,
		Seq: r.Revision, Numbering: numbering,
	}, err
}

// post publishes events to the other hub.
func (s *sender) post(ctx context.Context, events []api.PublishedEvent) (out api.Published, err error) {
	var body bytes.Buffer
	for _, e := range events {
		if err := verbatim.Encode(&body, e); err != nil {
			return out, fmt.Errorf("encode an event: %w", err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimSuffix(s.target.URL, "/")+"/api/v1/events", &body)
	if err != nil {
		return out, err
	}
	req.Header.Set("Content-Type", api.NDJSONType)
	if s.target.Key != nil {
		key, err := s.target.Key()
		if err != nil {
			return out, err
		}
		req.Header.Set("Authorization", "Bearer "+key)
	}
	resp, err := s.client.Do(req)
	if err != nil {
		return out, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, 8<<20))
	if err != nil {
		return out, fmt.Errorf("read the response: %w", err)
	}
	if resp.StatusCode != http.StatusOK {
		p := &api.Problem{}
		_ = json.Unmarshal(answer, p) // another server may respond with anything
		p.Status, p.Detail = resp.StatusCode, cmp.Or(p.Detail, api.Shortened(answer))
		return out, fmt.Errorf("HTTP status %d: %w", resp.StatusCode, p)
	}
	return out, json.Unmarshal(answer, &out)
}

// CheckRedirect is for Options.HTTP. It follows only redirects that repeat the request. After the others the client would
// send a GET, whose success would count as the delivery of the events.
func CheckRedirect(req *http.Request, via []*http.Request) error {
	const most = 10
	if req.Method != http.MethodPost || len(via) >= most {
		return http.ErrUseLastResponse
	}
	return nil
}
