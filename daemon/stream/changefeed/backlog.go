package changefeed

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// backlog caches the result of scanning the log after a feed's checkpoint.
type backlog struct {
	after    string // the checkpoint
	settings api.FeedSettings

	idleTo change.Position // The feed has no change up to here.
	first  uint64          // index of the first change, or 0 if none was found
	at     time.Time       // when that entry was written

	// pinned is set once AdvanceIdle has found a change in the very next entry, so that it cannot move the
	// checkpoint. first does not show that, because it is only a guess for a feed that is far behind.
	pinned bool
}

// backlogs caches a backlog for each feed, so that a report only reads the entries added since the last
// report, and none for a feed whose first change is already known.
type backlogs struct {
	mu sync.Mutex
	of map[string]backlog
}

// get returns f's backlog. If f's checkpoint or settings have changed, that is a new one, which starts at from.
func (b *backlogs) get(f api.Feed, from change.Position) backlog {
	b.mu.Lock()
	defer b.mu.Unlock()

	known := b.of[f.Name]
	if known.after == f.Checkpoint.After && sameSettings(&known.settings, &f.FeedSettings) {
		return known
	}
	return backlog{after: f.Checkpoint.After, settings: f.FeedSettings, idleTo: from}
}

// sameSettings avoids reflect.DeepEqual, which would be the largest cost of a report.
func sameSettings(a, b *api.FeedSettings) bool {
	sameLists := slices.Equal(a.Collections, b.Collections) && slices.Equal(a.Kinds, b.Kinds) && slices.Equal(a.Consumers, b.Consumers)
	sameIDs := a.Item == b.Item && a.Prefix == b.Prefix && a.User == b.User && a.Part == b.Part
	sameDelivery := a.Mode == b.Mode && a.HoldOnSchema == b.HoldOnSchema && a.Paused == b.Paused
	return sameLists && sameIDs && sameDelivery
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
func (s *Source) oldestChange(l *log, f api.Feed, from change.Position) (at time.Time, idle bool, err error) {
	b := s.backlogs.get(f, from)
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

// search is the part of a shared log scan that looks for one feed's first change.
type search struct {
	feed   string
	filter change.Filter
	backlog
}

// scanBacklogs brings the backlogs of all feeds up to date in a single pass over the log. Without it, oldestChange
// would read and decode each new entry once for every idle feed.
func (s *Source) scanBacklogs(l *log, all []api.Feed) {
	searches := s.searches(l, all)
	if len(searches) == 0 {
		return
	}

	next := l.end.Index
	for _, one := range searches {
		next = min(next, one.idleTo.Next())
	}

	for len(searches) > 0 && next <= l.end.Index {
		run, err := l.read(next, coveringFilter(searches))
		if err != nil {
			return // oldestChange tries again, and reports the error for the feeds that it affects.
		}
		next += uint64(len(run))

		var lines []*change.Line
		for _, e := range run {
			lines = append(lines, e.lines...)
		}
		searches = slices.DeleteFunc(searches, func(one *search) bool {
			found := one.findIn(lines)
			if found {
				s.backlogs.set(one.feed, one.backlog)
			}
			return found
		})
	}

	for _, one := range searches {
		one.idleTo = l.end
		s.backlogs.set(one.feed, one.backlog)
	}
}

// searches returns a search for each feed for which oldestChange would scan the log.
func (s *Source) searches(l *log, all []api.Feed) (searches []*search) {
	for _, f := range all {
		checkpoint, err := change.ParsePosition(f.Checkpoint.After)
		if err != nil || checkpoint.InSnapshot() {
			continue
		}

		from := l.skipCut(checkpoint)
		if l.end.Index >= from.Index+idleEntries {
			continue
		}

		b := s.backlogs.get(f, from)
		hasUnscanned := b.idleTo.Next() > l.oldest.Index && b.idleTo.Compare(l.end) < 0
		if b.first == 0 && hasUnscanned && l.expired(f, checkpoint) == nil {
			filter := filterOf(f.FeedSettings)
			filter.Schemas = false // As in firstChange, a schema change is lag only if the feed's filter selects it.
			searches = append(searches, &search{feed: f.Name, filter: filter, backlog: b})
		}
	}
	return searches
}

// findIn records the feed's first change among lines, and reports whether there is one.
func (s *search) findIn(lines []*change.Line) bool {
	for _, line := range lines {
		if line.Position.Compare(s.idleTo) > 0 && change.Matches(&line.Change, s.filter) {
			s.first = line.Position.Index
			return true
		}
	}
	return false
}

// coveringFilter returns a filter that selects every change that any of searches does, so that a scan skips
// the cost of encoding most of the others.
func coveringFilter(searches []*search) change.Filter {
	if len(searches) == 1 {
		return searches[0].filter
	}

	return change.Filter{
		Collections: union(searches, func(f *change.Filter) []string { return f.Collections }),
		Kinds:       union(searches, func(f *change.Filter) []string { return f.Kinds }),
	}
}

// union merges one list from the filters of searches. An empty list selects everything, so it absorbs the others.
func union(searches []*search, listOf func(*change.Filter) []string) []string {
	var all []string
	for _, one := range searches {
		list := listOf(&one.filter)
		if len(list) == 0 {
			return nil
		}
		all = append(all, list...)
	}

	slices.Sort(all)
	return slices.Compact(all)
}
