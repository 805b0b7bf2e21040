package client

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// EventSource is where an EventMirror reads. *Client implements it.
type EventSource interface {
	EventsPage(ctx context.Context, q EventsQuery) (api.EventsPage, error)
	EventChanges(ctx context.Context, after string, limit int) (api.EventsPage, error)
}

// MirrorOptions configures NewEventMirror. The zero value is usable.
type MirrorOptions struct {
	Every time.Duration // between two looks for changes; 0: a second
	Limit int           // rows of a page; 0: the default of the hub
	// Changed is called, by Run, each time that the mirror shows a later state. It may call the mirror.
	Changed func()
	// Lost is called, by Run, with the reason if the hub does not respond. The mirror shows what it has.
	Lost func(error)
}

// EventMirror is an exact copy of the events of a hub. What it shows is a state that the hub had, and never an older one than
// before. Run keeps it up to date; the other methods may be called from any goroutine.
type EventMirror struct {
	source EventSource
	opts   MirrorOptions

	// What Step has read, and not shown yet.
	page    *api.EventsPage             // the last page of the state that is being loaded
	after   string                      // cursor of the changes; empty: the state is not loaded yet
	next    map[string]api.ClusterEvent // a state that was loaded; nil: the shown one follows the hub
	changes []api.ClusterEvent          // since the last consistent state

	mu struct {
		sync.RWMutex
		shown map[string]api.ClusterEvent // by cluster; nil: nothing yet
		at    eventsPosition
		seen  time.Time       // when the hub was in this state or a later one
		stale *api.FleetStale // of the last consistent response
	}
}

// NewEventMirror makes an empty mirror.
func NewEventMirror(source EventSource, o MirrorOptions) *EventMirror {
	o.Every = cmp.Or(o.Every, time.Second)
	return &EventMirror{source: source, opts: o}
}

// Get returns the latest event of a cluster.
func (m *EventMirror) Get(cluster string) (api.ClusterEvent, bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	e, ok := m.mu.shown[cluster]
	return e, ok
}

// All returns the latest event of every cluster, by name.
func (m *EventMirror) All() []api.ClusterEvent {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.SortedFunc(maps.Values(m.mu.shown), func(a, b api.ClusterEvent) int { return strings.Compare(a.Cluster, b.Cluster) })
}

// Age returns how old the state is that the mirror shows; false if it shows none yet.
func (m *EventMirror) Age() (time.Duration, bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return time.Since(m.mu.seen), m.mu.shown != nil
}

// Stale returns why the hub itself said, in its last complete response, that its data may lack changes; nil: it was current.
// Age includes the time for which the data has been stale.
func (m *EventMirror) Stale() *api.FleetStale {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.mu.stale
}

// Run follows the hub until ctx ends, and returns its cause, or the first error that no repetition can solve.
func (m *EventMirror) Run(ctx context.Context) error {
	var pause backoff
	for ctx.Err() == nil {
		current, err := m.Step(ctx)
		switch {
		case ctx.Err() != nil:
		case finalRefusal(err):
			return err
		case err != nil:
			if m.opts.Lost != nil {
				m.opts.Lost(err)
			}
			_ = pause.beforeReconnect(ctx) // the loop ends with ctx
		case current:
			pause = 0
			_ = Sleep(ctx, m.opts.Every) // as above
		}
	}
	return context.Cause(ctx)
}

// Step sends one request, and reports whether the mirror is now up to date. Run calls it in a loop.
func (m *EventMirror) Step(ctx context.Context) (current bool, err error) {
	var p api.EventsPage
	if m.after == "" {
		q := EventsQuery{Limit: m.opts.Limit}
		if m.page != nil {
			q.Epoch, q.Snapshot, q.Cursor = m.page.Epoch, m.page.Snapshot, m.page.NextCursor
		}
		p, err = m.source.EventsPage(ctx, q)
	} else {
		p, err = m.source.EventChanges(ctx, m.after, m.opts.Limit)
	}
	if HasCode(err, api.CodeRestart) {
		m.page, m.after, m.next, m.changes = nil, "", nil, nil
		return false, nil
	}
	if err != nil {
		return false, err
	}
	at := positionOf(p)
	switch {
	case m.after != "":
		m.after = p.NextCursor
	case m.page == nil && at.epochBefore(m.mu.at): // the member lags
		return true, nil
	default:
		if m.page == nil {
			m.next = map[string]api.ClusterEvent{}
		}
		m.page = &p
		if p.Complete {
			m.page, m.after = nil, p.NextCursor
		}
	}
	m.changes = append(m.changes, p.Events...)
	if !p.Complete {
		return false, nil
	}
	m.show(at, p.Stale)
	return true, nil
}

// show makes the consistent state that was read visible, unless it is older than the visible one.
func (m *EventMirror) show(at eventsPosition, stale *api.FleetStale) {
	m.mu.Lock()
	m.mu.stale = stale
	to := m.next
	if to == nil {
		to = m.mu.shown
	}
	for _, e := range m.changes {
		if e.Removed {
			delete(to, e.Cluster)
		} else {
			to[e.Cluster] = e
		}
	}
	changed := len(m.changes) > 0
	m.changes = nil
	if m.next != nil && at.before(m.mu.at) {
		m.mu.Unlock()
		return
	}
	changed = changed || m.mu.at != at
	m.mu.shown, m.next, m.mu.at = to, nil, at
	switch {
	case stale == nil:
		m.mu.seen = time.Now()
	case stale.Since != nil && stale.Since.After(m.mu.seen):
		m.mu.seen = *stale.Since
	}
	m.mu.Unlock()
	if changed && m.opts.Changed != nil {
		m.opts.Changed()
	}
}

// eventsPosition is a state of the hub. Those of different histories cannot be compared.
type eventsPosition struct {
	history          string
	breaks, revision uint64
}

func positionOf(p api.EventsPage) (at eventsPosition) {
	var breaks string
	at.history, breaks, _ = strings.Cut(p.Epoch, "-")
	at.breaks, _ = strconv.ParseUint(breaks, 10, 64) // the hub has written both
	at.revision, _ = strconv.ParseUint(p.Snapshot, 10, 64)
	return at
}

// epochBefore reports whether p is of an earlier epoch than o.
func (p eventsPosition) epochBefore(o eventsPosition) bool {
	return p.history == o.history && p.breaks < o.breaks
}

// before reports whether p is certainly an earlier state than o.
func (p eventsPosition) before(o eventsPosition) bool {
	return p.epochBefore(o) || p.history == o.history && p.breaks == o.breaks && p.revision < o.revision
}
