package eventhub

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

const (
	// auditEvery is how often a sender checks that the other hub still has the clusters that need no
	// heartbeats.
	auditEvery = 30 * time.Second
	// futileFor is how long a sender waits before resending an event that the other hub rejected.
	futileFor = 10 * time.Minute
)

// lack describes an event that was sent but is missing from the other hub. That hub may have lost its data,
// been restored, rejected the event, or be receiving the cluster from elsewhere.
type lack struct {
	revision uint64
	unknown  bool // the other hub has no events for this cluster
}

// probe sends heartbeats, and returns the events that the other hub is missing, by cluster. Heartbeats are
// not written to its log.
func (s *sender) probe(ctx context.Context, beats []api.PublishedEvent) (map[string]lack, error) {
	last, unknown := map[string]uint64{}, map[string]bool{}
	for part := range slices.Chunk(beats, batch) {
		out, err := s.post(ctx, part)
		if err != nil {
			return nil, err
		}
		maps.Copy(last, out.Last)
		for _, r := range out.Refused {
			if r.Code == api.CodeNotFound && r.Record >= 0 && r.Record < len(part) {
				unknown[part[r.Record].Cluster] = true
			}
		}
	}
	lacks := map[string]lack{}
	_, err := s.clusters(func(r entity.EventRow) bool {
		// If an operator removed a cluster from the other hub, that hub keeps its sequence number, so it is
		// not resent.
		if seq, asked := last[r.Cluster]; asked && seq < r.Revision && r.Revision < s.next {
			lacks[strings.Clone(r.Cluster)] = lack{r.Revision, unknown[r.Cluster]}
		}
		return false
	})
	return lacks, err
}

// repair resends the latest event for each cluster in lacks.
func (s *sender) repair(ctx context.Context, lacks map[string]lack, now time.Time) error {
	if now.Sub(s.retried) >= futileFor {
		s.futile, s.retried = map[string]lack{}, now
	}
	maps.DeleteFunc(lacks, func(cluster string, l lack) bool { return s.futile[cluster] == l })
	if len(lacks) == 0 {
		return nil
	}
	beats, err := s.resend(ctx, func(r entity.EventRow) bool { return lacks[r.Cluster].revision == r.Revision })
	if err != nil {
		return err
	}
	still, err := s.probe(ctx, beats)
	if err != nil {
		return err
	}
	maps.Copy(s.futile, still)
	if len(still) == len(beats) {
		return nil
	}
	s.hub.opts.Logger.Warn("an event hub had lost events, and has received the latest ones again", slog.String("url", s.target.URL), slog.Int("clusters", len(beats)-len(still)))
	// It may have lost silent clusters, too. They cannot be probed, because a heartbeat would end their silence.
	_, err = s.resend(ctx, func(r entity.EventRow) bool { return r.Kind == api.SilentEvent })
	return err
}

// resend sends the rows selected by want, and returns a heartbeat for each. It skips rows that are still
// queued, because they must not overtake earlier events.
func (s *sender) resend(ctx context.Context, want func(entity.EventRow) bool) ([]api.PublishedEvent, error) {
	beats, err := s.clusters(func(r entity.EventRow) bool { return r.Revision < s.next && want(r) })
	for rest := beats; err == nil && len(rest) > 0; {
		var events []api.PublishedEvent
		events, rest, err = s.latest(rest)
		if err == nil && len(events) > 0 {
			err = s.deliver(ctx, events)
		}
		if p, ok := errors.AsType[*api.Problem](err); ok && p.Code == api.CodeTooManyClusters {
			s.leftOut(events[0], p.Detail)
			err = nil
		}
	}
	return beats, err
}

// latest returns the latest event for as many clusters as fit in one request, along with the remaining
// clusters.
func (s *sender) latest(clusters []api.PublishedEvent) (events, rest []api.PublishedEvent, err error) {
	state, err := s.hub.opts.State()
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = state.Close() }()
	for size := 0; len(clusters) > 0 && len(events) < batch && size <= sendBytes; clusters = clusters[1:] {
		r, err := state.Row(clusters[0].Cluster)
		if err != nil {
			return nil, nil, err
		}
		if !r.Exists() || r.Revision >= s.next {
			continue
		}
		e, err := copied(r, clusters[0].Numbering)
		if err != nil {
			s.leftOut(clusters[0], err.Error())
			continue
		}
		events, size = append(events, e), size+len(r.Text)+len(r.Labels)+len(r.State)+300
	}
	return events, clusters, nil
}
