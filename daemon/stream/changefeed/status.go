package changefeed

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// expiringPercent is the share of its log retention at which a feed counts as about to expire.
const expiringPercent = 80

// atRisk returns the log index below which a checkpoint is about to expire.
func (s *Source) atRisk() uint64 { return s.keepFrom(expiringPercent) }

// keepFrom is like KeepFrom, but returns 0 if that is nil.
func (s *Source) keepFrom(percent int64) uint64 {
	if s.KeepFrom == nil {
		return 0
	}
	return s.KeepFrom(percent)
}

// List returns the state of every feed, the default feed first.
func (s *Source) List() ([]api.Feed, error) {
	log, err := s.look()
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.view.Close() }()
	all, err := s.stored(log.view)
	s.scanBacklogs(&log, all)
	all = append([]api.Feed{{Name: api.DefaultFeed}}, all...)
	risk, cluster := s.atRisk(), s.Rounds.Published()
	for i := range all {
		if s.describe(&log, &all[i], risk); cluster != nil {
			cluster.Apply(&all[i])
		}
	}
	return all, err
}

// Show returns the named feed's status, or a *NotFoundError if it does not exist.
func (s *Source) Show(name string) (api.Feed, error) {
	log, err := s.look()
	if err != nil {
		return api.Feed{}, err
	}
	defer func() { _ = log.view.Close() }()
	f, err := find(log.view, name)
	if err != nil {
		return f, err
	}
	s.describe(&log, &f, s.atRisk())
	if cluster := s.Rounds.Published(); cluster != nil {
		cluster.Apply(&f)
	}
	return f, nil
}

// describe fills in the fields of f that depend on this member's log and streams. risk is the result of
// atRisk.
func (s *Source) describe(l *log, f *api.Feed, risk uint64) {
	var read bool
	f.State, f.HeldBy, read = s.streams.state(f.Name)
	floor, unreadable := l.oldestFor(filterOf(f.FeedSettings))
	f.Oldest = floor.String()
	f.Newest = l.end.String()
	if f.Checkpoint == nil {
		return
	}
	f.LastError = f.Checkpoint.Error
	p, err := change.ParsePosition(f.Checkpoint.After)
	if err == nil {
		err = l.expired(*f, p)
	}
	if err != nil {
		f.State, f.HeldBy = api.FeedExpired, err.Error()
		return
	}
	p = l.skipCut(p)
	if p.Next() < risk {
		f.Expiring = fmt.Sprintf("it has used over %d%% of the log that is kept for it", expiringPercent)
	}
	f.Lag = new(l.end.Index + 1 - min(p.Next(), l.end.Index+1))
	oldest, idle, err := s.oldestChange(l, *f, p)
	if idle {
		*f.Lag = 0
	}
	if *f.Lag == 0 {
		f.LagMS = new(int64(0))
	} else if !oldest.IsZero() {
		f.LagMS = new(ageMS(oldest))
	}
	pending, bad := s.schemaToConfirm(*l, *f)
	err = errors.Join(err, bad, unreadable)
	switch stored := f.Checkpoint.At; {
	case f.Paused:
		f.State, f.HeldBy = api.FeedPaused, "an operator"
	case err != nil:
		f.State, f.HeldBy = api.FeedFailed, err.Error()
	case f.LastError != "" && f.State != api.FeedFailed:
		f.State, f.HeldBy = api.FeedFailing, f.LastError
	case f.State != api.FeedNormal:
	case pending != "":
		f.State, f.HeldBy = api.FeedBlocked, pending
	case read && !oldest.IsZero() && !idle && time.Since(oldest) >= backlogAfter:
		f.State = api.FeedSlow
		f.HeldBy = "its consumer has not acknowledged the changes since " + oldest.UTC().Format(time.RFC3339)
	case !read && !idle && stored != nil && time.Since(*stored) >= unreadAfter:
		f.State, f.HeldBy = api.FeedUnread, "no client reads it, and its checkpoint is from "+stored.Format(time.RFC3339)
	}
}

// firstChange returns the log index of f's first change between its checkpoint and the position to. idle is
// true if there is none. If to is idleEntries or more ahead, or is not comparable with the checkpoint,
// firstChange skips the scan and assumes that the first entry after the checkpoint is a change.
func (s *Source) firstChange(f api.Feed, to change.Position) (index uint64, idle bool, err error) {
	from, err := change.ParsePosition(f.Checkpoint.After)
	if err != nil || from.Row != to.Row || from.History != to.History || to.Index < from.Index || to.Index-from.Index >= idleEntries {
		return from.Next(), false, nil
	}
	r := &Reader{source: s, at: from, Query: Query{Feed: api.DefaultFeed, Filter: filterOf(f.FeedSettings)}}
	for more := true; more && r.at.Compare(to) < 0; {
		var changes []*change.Line
		changes, more, err = r.Read(1)
		if err != nil {
			return 0, false, err
		}
		if len(changes) > 0 {
			return changes[0].Position.Index, changes[0].Position.Compare(to) > 0, nil
		}
	}
	return 0, true, nil
}

// firstWrite returns the time of the first write at or after index. It returns zero if the next few entries
// contain no write, or have been truncated. A change's own timestamp cannot be used instead, because clients
// can backdate signals.
func (l *log) firstWrite(index uint64) (time.Time, error) {
	const entries, bytes = 64, 16 << 10 // Entries without writes are rare and small.
	if index > l.end.Index {
		return time.Time{}, nil
	}
	run, err := l.replica.Entries(index, min(index+entries, l.end.Index+1), bytes)
	if errors.Is(err, raft.ErrCompacted) {
		return time.Time{}, nil
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("read the log from index %d on: %w", index, err)
	}
	for _, e := range run {
		if e.GetType() != pb.EntryNormal {
			continue
		}
		entry, err := command.Decode(e.GetData())
		if err != nil {
			return time.Time{}, fmt.Errorf("decode entry %d: %w", e.GetIndex(), err)
		}
		if entry.Kind == command.KindWrites {
			return time.UnixMilli(entry.Stamp.Millis()), nil
		}
	}
	return time.Time{}, nil
}
