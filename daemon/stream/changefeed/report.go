package changefeed

import (
	"context"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/changefeed/round"
)

// AnyNamed implements round.Feeds.
func (s *Source) AnyNamed() (found bool, changed func(context.Context), err error) {
	l, err := s.look()
	if err != nil {
		return false, nil, err
	}
	defer func() { _ = l.view.Close() }()
	changed = func(ctx context.Context) {
		_ = l.replica.WaitApplied(ctx, l.end.Index+1) // The caller checks again either way.
	}
	c, ok, err := collection(l.view, feeds)
	if err != nil || !ok {
		return false, changed, err
	}
	it := l.view.Iter(entity.AppendItemKey(nil, c, ""), entity.AppendItemKey(nil, c+1, ""))
	found = it.First()
	return found, changed, it.Close()
}

// Report returns this member's view of the named feeds, with their current lags. The caller fills in the
// member's identity.
func (s *Source) Report() (round.Report, error) {
	l, err := s.look()
	if err != nil {
		return round.Report{}, err
	}
	defer func() { _ = l.view.Close() }()
	all, err := s.stored(l.view)
	if err != nil {
		return round.Report{}, err
	}
	s.backlogs.keep(all)
	s.scanBacklogs(&l, all)
	report := round.Report{Cluster: s.Cluster().String(), Applied: l.end.Index}
	report.Feeds = slices.Grow(report.Feeds, len(all))
	risk := s.atRisk()
	for _, f := range all {
		s.describe(&l, &f, risk)
		out := round.Feed{Name: f.Name, After: f.Checkpoint.After, State: f.State, HeldBy: f.HeldBy, Expiring: f.Expiring}
		if f.Lag != nil {
			out.Unread = *f.Lag
		}

		var next uint64
		out.Streams, next = s.streams.slowest(f.Name)
		if f.LagMS != nil {
			out.Lag = &round.Lag{CheckpointMS: *f.LagMS, ResolvedMS: *f.LagMS}
			if out.Streams > 0 {
				// If the log cannot be read, the stream fails too, and reports that.
				if at, err := l.firstWrite(max(next, l.oldest.Index+1)); err == nil {
					out.Lag.ResolvedMS = ageMS(at)
				}
			}
		}
		report.Feeds = append(report.Feeds, out)
	}
	return report, nil
}

// ageMS returns the milliseconds elapsed since at, or 0 if at is zero.
func ageMS(at time.Time) int64 {
	if at.IsZero() {
		return 0
	}
	return max(0, time.Since(at).Milliseconds())
}
