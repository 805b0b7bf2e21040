package status

import (
	"context"
	"errors"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

// Events returns what this member saw, oldest first: the first limit events after the id, or the
// newest limit where after is empty. Errors: *api.Problem, *journal.CompactedError.
func (s *Self) Events(after string, limit int) ([]api.Event, error) {
	id, err := s.eventID(after, limit)
	if err != nil {
		return nil, err
	}
	events, err := s.opts.Journal.After(id, limit)
	if err != nil {
		return nil, err
	}
	out := make([]api.Event, len(events))
	for i, e := range events {
		out[i] = s.event(e)
	}
	return out, nil
}

// StoredEvents returns the newest limit events of a period, including those from before a restart.
func (s *Self) StoredEvents(since, until time.Time, limit int) []api.Event {
	if s.opts.History == nil {
		return nil
	}
	return s.opts.History.Read(since, until, limit)
}

// eventID reads the id to begin after.
func (s *Self) eventID(after string, limit int) (journal.ID, error) {
	if after == "" {
		return s.opts.Journal.Newest(limit), nil
	}
	id, err := journal.ParseID(after)
	if err != nil {
		return id, api.BadField("after", "%v", err)
	}
	return id, nil
}

// EventStream is a reader of events as they come. It belongs to one goroutine, which closes it.
type EventStream struct {
	self     *Self
	follower *journal.Follower
}

// FollowEvents begins after the id, or with the newest limit events where after is empty. Errors: those
// of Events, and api.CodeOverloaded.
func (s *Self) FollowEvents(after string, limit int) (*EventStream, error) {
	id, err := s.eventID(after, limit)
	if err != nil {
		return nil, err
	}
	f, err := s.opts.Journal.Follow(id)
	if err != nil {
		return nil, err
	}
	return &EventStream{s, f}, nil
}

// Close ends the stream.
func (s *EventStream) Close() { s.follower.Close() }

// Next returns the events that follow, at least one. If the reader was too slow, it returns an event that says so,
// and continues with the events that are left. Errors: the cause of ctx, journal.ErrClosed.
func (s *EventStream) Next(ctx context.Context) ([]api.Event, error) {
	events, err := s.follower.Next(ctx)
	if e, ok := errors.AsType[*journal.CompactedError](err); ok {
		return []api.Event{s.own(journal.EventsLost{After: e.After.String(), Floor: e.Floor.String()})}, nil
	}
	if err != nil {
		return nil, err
	}
	out := make([]api.Event, len(events))
	for i, e := range events {
		out[i] = s.self.event(e)
	}
	return out, nil
}

// Heartbeat returns the event that says that nothing happened.
func (s *EventStream) Heartbeat() api.Event { return s.own(journal.Heartbeat{}) }

// own makes an event that only this stream has, with the id of the event before it.
func (s *EventStream) own(f journal.Fact) api.Event {
	return s.self.event(journal.Event{ID: s.follower.At(), At: s.self.opts.Now(), Fact: f})
}

func (s *Self) event(e journal.Event) api.Event { return e.Encode(s.name) }
