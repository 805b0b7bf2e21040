package feed

import (
	"context"
	"maps"
	"reflect"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/change"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/feed/round"
)

// AnyNamed implements round.Feeds.
func (s *Source) AnyNamed() (found bool, changed func(context.Context), err error) {
	l, err := s.look()
	if err != nil {
		return false, nil, err
	}
	defer func() { _ = l.view.Close() }()
	changed = func(ctx context.Context) {
		_ = l.replica.WaitApplied(ctx, l.end.Index+1) // Whatever ends the wait, the caller looks again.
	}
	c, ok, err := collection(l.view, feeds)
	if err != nil || !ok {
		return false, changed, err
	}
	it := l.view.Iter(entity.AppendItemKey(nil, c, ""), entity.AppendItemKey(nil, c+1, ""))
	found = it.First()
	return found, changed, it.Close()
}

// Report returns what this member knows about the named feeds, with their lags as of now. The caller adds who it is.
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

// ageMS returns the milliseconds since a time; 0 for the zero time.
func ageMS(at time.Time) int64 {
	if at.IsZero() {
		return 0
	}
	return max(0, time.Since(at).Milliseconds())
}

// backlog is what is known about the log after the checkpoint of a feed.
type backlog struct {
	after    string // the checkpoint
	settings api.FeedSettings

	idleTo change.Position // The feed has no change up to here.
	first  uint64          // the entry of its first change; 0: none was found
	at     time.Time       // when that entry was written
}

// backlogs remember a backlog for each feed, so that a report reads only the log that is new since the last one, and none
// for a feed whose first change is known.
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

// keep forgets the feeds that were removed.
func (b *backlogs) keep(all []api.Feed) {
	exists := make(map[string]bool, len(all))
	for _, f := range all {
		exists[f.Name] = true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.of, func(name string, _ backlog) bool { return !exists[name] })
}

// oldestChange returns when the first change of f after its checkpoint, from, was written, or idle if there is none. The
// time is zero if it is not known. Like firstChange, it looks at no more than idleEntries entries.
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
