package round

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

const (
	// Period is the time between rounds.
	Period = 2 * time.Second
	// offset is how far into a period members request its round, so that members with slightly skewed clocks
	// get the same one.
	offset = 250 * time.Millisecond
)

// Cluster queries the other members. Its methods must return within a bounded time.
type Cluster interface {
	// Reports returns the names of all members except non-voters, and the reports from every responding
	// member, including this one.
	Reports(ctx context.Context) (members []string, reports []Report)
	// LeaderRound returns the leader's round. It returns false if this member is the leader, or the leader
	// does not provide one.
	LeaderRound(ctx context.Context) (Round, bool)
}

// Feeds provides access to this member's named feeds.
type Feeds interface {
	// AnyNamed reports whether any named feed exists. If none does, changed blocks until one may have been
	// created or ctx ends.
	AnyNamed() (found bool, changed func(ctx context.Context), err error)
}

// Monitor keeps the newest round. It is safe for concurrent use, and is a prometheus.Collector.
type Monitor struct {
	Cluster Cluster
	Feeds   Feeds
	Logger  *slog.Logger

	published atomic.Pointer[Round]

	mu     sync.Mutex
	latest *gathering // nil before the first
}

// gathering is the query of the members in one period. All callers in that period share its result.
type gathering struct {
	period time.Time
	done   chan struct{} // closed once round is set
	round  Round
}

// Published returns the latest round, or nil if there is none. m may be nil.
func (m *Monitor) Published() *Round {
	if m == nil {
		return nil
	}
	return m.published.Load()
}

// Summary summarizes the latest round, or returns nil if there is none.
func (m *Monitor) Summary() *api.FeedSummary {
	if r := m.Published(); r != nil {
		return r.Summary()
	}
	return nil
}

// Gather returns the current period's round, querying the members at most once per period.
func (m *Monitor) Gather(ctx context.Context) Round {
	now := time.Now()
	g, isNew := m.gatheringAt(now)
	if !isNew {
		<-g.done
		return g.round
	}
	defer close(g.done)

	var previous Round
	if r := m.Published(); r != nil {
		previous = *r
	}

	// A caller that gives up must not spoil the round for the others.
	members, reports := m.Cluster.Reports(context.WithoutCancel(ctx))
	g.round = Merge(previous, members, reports, now)
	return g.round
}

// gatheringAt returns the gathering for the period that contains now. If isNew is set, the caller must complete it.
func (m *Monitor) gatheringAt(now time.Time) (g *gathering, isNew bool) {
	m.mu.Lock()
	defer m.mu.Unlock()

	period := now.Truncate(Period)
	isNew = m.latest == nil || !m.latest.period.Equal(period)
	if isNew {
		m.latest = &gathering{period: period, done: make(chan struct{})}
	}
	return m.latest, isNew
}

// Run publishes a round every Period until ctx is cancelled. While there are no named feeds, it sends no
// requests and waits for new log entries.
func (m *Monitor) Run(ctx context.Context) {
	for ctx.Err() == nil {
		switch found, changed, err := m.Feeds.AnyNamed(); {
		case err != nil: // The replica is closed, so leave reporting to the other members.
			m.published.Store(nil)
		case !found:
			m.publish(Round{})
			changed(ctx)
		default:
			r, ok := m.Cluster.LeaderRound(ctx)
			if ctx.Err() != nil {
				return
			}
			if !ok {
				r = m.Gather(ctx)
			}
			m.publish(r)
		}
		beat.Sleep(ctx, time.Until(time.Now().Add(-offset).Truncate(Period).Add(Period+offset)))
	}
}

// publish replaces the newest round, and logs what has changed.
func (m *Monitor) publish(next Round) {
	previous := m.published.Swap(&next)
	if previous == nil {
		previous = &Round{}
	}
	for _, f := range next.Feeds {
		before, ok := find(previous.Feeds, f.Name)
		if !ok {
			before.State = api.FeedNormal
		}
		if f.State != before.State {
			level := slog.LevelWarn
			if f.State == api.FeedNormal || f.State == api.FeedPaused {
				level = slog.LevelInfo
			}
			m.Logger.Log(context.Background(), level, "change feed changed its state",
				slog.String("feed", f.Name), slog.String("state", f.State), slog.String("was", before.State), slog.String("cause", f.HeldBy))
		}
		if f.Expiring != "" && before.Expiring == "" {
			m.Logger.Warn("change feed is about to expire", slog.String("feed", f.Name), slog.String("cause", f.Expiring))
		}
	}
	if len(next.Unreported) > 0 && len(previous.Unreported) == 0 {
		m.Logger.Info("the lag of change feeds is not renewed until all members report", slog.Any("unreported", next.Unreported))
	}
}
