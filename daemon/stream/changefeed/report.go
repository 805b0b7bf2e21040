package changefeed

import (
	"context"
	"maps"
	"reflect"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/change"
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
	all, err := stored(l.view)
	if err != nil {
		return round.Report{}, err
	}
	s.backlogs.keep(all)
	report := round.Report{Cluster: s.Cluster().String(), Applied: l.end.Index}
	risk := s.atRisk()
	for _, f := range all {
		s.describe(l, &f, risk)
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

// backlog caches the result of scanning the log after a feed's checkpoint.
type backlog struct {
	after    string // the checkpoint
	settings api.FeedSettings

	idleTo change.Position // The feed has no change up to here.
	first  uint64          // index of the first change, or 0 if none was found
	at     time.Time       // when that entry was written
}

// backlogs caches a backlog for each feed, so that a report only reads the entries added since the last
// report, and none for a feed whose first change is already known.
type backlogs struct {
	mu sync.Mutex
	of map[string]backlog
}

func (b *backlogs) get(name string) backlog {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.of[name]
}

func (b *backlogs) set(name string, to backlog) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.of == nil {
		b.of = map[string]backlog{}
	}
	b.of[name] = to
}

// keep drops the entries for feeds that are not in all.
func (b *backlogs) keep(all []api.Feed) {
	exists := make(map[string]bool, len(all))
	for _, f := range all {
		exists[f.Name] = true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.of, func(name string, _ backlog) bool { return !exists[name] })
}

// oldestChange returns when f's first change after the checkpoint from was written, or the zero time if that
// is unknown. idle is true if there is no such change. Like firstChange, it examines at most idleEntries
// entries.
func (s *Source) oldestChange(l log, f api.Feed, from change.Position) (at time.Time, idle bool, err error) {
	b := s.backlogs.get(f.Name)
	if b.after != f.Checkpoint.After || !reflect.DeepEqual(b.settings, f.FeedSettings) {
		b = backlog{after: f.Checkpoint.After, settings: f.FeedSettings, idleTo: from}
	}
	if b.first == 0 {
		if l.end.Index < from.Index+idleEntries {
			if b.idleTo.Row == "" && b.idleTo.Compare(l.end) >= 0 {
				return time.Time{}, true, nil
			}
			f.Checkpoint = &api.Checkpoint{After: b.idleTo.String()}
		}
		b.first, idle, err = s.firstChange(f, l.end)
		if err != nil {
			return time.Time{}, false, err
		}
		if idle {
			b.first, b.idleTo = 0, l.end
		}
	}
	if !idle && b.at.IsZero() {
		b.at, err = l.firstWrite(b.first)
	}
	s.backlogs.set(f.Name, b)
	return b.at, idle, err
}
