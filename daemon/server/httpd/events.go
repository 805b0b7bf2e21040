package httpd

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// errHeartbeat ends a wait for the next event.
var errHeartbeat = errors.New("time for a heartbeat")

// events answers what this member saw: a page, or with follow everything that comes, as one JSON object
// a line or as server-sent events.
func (s *reports) events(w http.ResponseWriter, r *request) error {
	limit, err := r.params.uint("limit", api.DefaultEventsLimit, 0, api.MaxEventsLimit)
	if err != nil {
		return err
	}
	follow, err := r.params.flag("follow")
	if err != nil {
		return err
	}

	var events []api.Event
	switch hasPeriod := r.params["since"] != "" || r.params["until"] != ""; {
	case hasPeriod && (follow || r.after() != ""):
		return api.BadField("since", "since and until cannot be combined with after or follow")
	case hasPeriod:
		events, err = s.storedEvents(r.params, int(limit))
	case follow:
		return s.followEvents(w, r, int(limit))
	default:
		events, err = s.self.Events(r.after(), int(limit))
	}
	if err != nil {
		return err
	}
	out := linesFor(w, r)
	out.begin()
	_ = out.write(eventLines(events...)...) // an error means that the caller is gone
	return nil
}

func (s *reports) storedEvents(p params, limit int) ([]api.Event, error) {
	since, err := p.timestamp("since")
	if err != nil {
		return nil, err
	}
	until, err := p.timestamp("until")
	if err != nil {
		return nil, err
	}
	return s.self.StoredEvents(since, until, limit), nil
}

// timestamp returns the named parameter as a time, which is zero if it is not given.
func (p params) timestamp(name string) (time.Time, error) {
	if p[name] == "" {
		return time.Time{}, nil
	}

	at, err := time.Parse(time.RFC3339, p[name])
	if err != nil {
		return at, api.BadField(name, "%q is not a timestamp such as 2026-12-27T03:00:00Z", api.Shortened(p[name]))
	}
	return at, nil
}

func (s *reports) followEvents(w http.ResponseWriter, r *request, limit int) error {
	stream, err := s.self.FollowEvents(r.after(), limit)
	if err != nil {
		return err
	}
	defer stream.Close()
	return linesFor(w, r).follow(func() ([]line, bool) {
		ctx, cancel := context.WithTimeoutCause(r.Context(), s.heartbeat, errHeartbeat)
		defer cancel()
		batch, err := stream.Next(ctx)
		if errors.Is(err, errHeartbeat) {
			batch, err = []api.Event{stream.Heartbeat()}, nil
		}
		return eventLines(batch...), err == nil // the client has disconnected, or this member is stopping and has sent everything
	})
}

func eventLines(events ...api.Event) []line {
	all := make([]line, len(events))
	for i, e := range events {
		all[i] = line{id: e.ID, heartbeat: e.Kind == api.EventHeartbeat, value: e}
	}
	return all
}
