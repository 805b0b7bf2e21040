package changefeed

import (
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

const (
	// maxAdvanced limits the checkpoints that one AdvanceIdle call moves, and maxIdleReads limits its log
	// reads of catchUpBytes each.
	maxAdvanced  = 100
	maxIdleReads = 1024
	// idlePercent is the share of its log retention that an idle feed may use before its checkpoint is
	// advanced.
	idlePercent = 25
)

// AdvanceIdle returns a write that moves checkpoints past entries with no changes for their feeds, or nil if
// none is due. The caller must be the leader and hold Writing. A checkpoint is due if any of these applies:
//
//   - It was stored earlier than before, so it could keep deleted users in the log forever.
//   - It retains a large part of the log, so it could expire while its consumer is away.
//   - Some member's log starts after it, so it would expire once the other disks are replaced too.
func (s *Source) AdvanceIdle(before time.Time) (write []byte, err error) {
	log, err := s.look()
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.view.Close() }()
	log.behind = true
	all, err := s.stored(log.view)
	if err != nil {
		return nil, err
	}

	var b command.Builder
	readsLeft := maxIdleReads
	farBefore := s.keepFrom(idlePercent)
	for _, f := range all {
		from, invalid := change.ParsePosition(f.Checkpoint.After)
		if invalid != nil || from.InSnapshot() || !s.isDue(f, from, before, farBefore) || b.Count() == maxAdvanced {
			continue
		}
		if log.continues(from, filterOf(f.FeedSettings)) != nil {
			continue
		}

		// An abandoned feed stays due until it expires, so its first change must not be read on every call.
		backlog := s.backlogs.get(f, log.skipCut(from))
		if backlog.pinned {
			continue
		}

		to, reads, found := log.quietAfter(f, from, readsLeft)
		readsLeft -= reads
		if to == from {
			backlog.pinned = found
			s.backlogs.set(f.Name, backlog)
			continue
		}

		p, err := progressOf(log.view, f.Name)
		if err != nil {
			return nil, err
		}
		p.moveTo(to, from, f.FeedSettings)
		if to == log.end { // Otherwise keep At, which shows how long the consumer has been away.
			p.At = new(time.Now().UTC())
		}
		add(&b, checkpoints, f.Name, p) // It includes its epoch, so it cannot undo a rewind.
	}
	if b.Count() == 0 {
		return nil, nil
	}
	return b.Bytes(), nil
}

func (s *Source) isDue(f api.Feed, checkpoint change.Position, before time.Time, farBefore uint64) bool {
	old := f.Checkpoint.At == nil || !f.Checkpoint.At.After(before)
	far := checkpoint.Next() < farBefore
	return old || far || s.Rounds.Published().Partial(f)
}

// quietAfter scans forward from the position from, using at most maxReads log reads. It returns the position
// up to which f has no changes, the number of reads that found none, and whether it stopped at a change.
// REQUIRES: l covers from.
func (l *log) quietAfter(f api.Feed, from change.Position, maxReads int) (to change.Position, reads int, found bool) {
	to = l.skipCut(from)
	for ; reads < maxReads && to.Next() <= l.end.Index; reads++ {
		run, err := l.read(to.Next(), filterOf(f.FeedSettings))
		if err != nil {
			break // The feed's status reports the error.
		}
		for _, e := range run {
			if n := len(e.lines); n > 0 && e.lines[n-1].Position.Compare(from) > 0 {
				return to, reads, true
			}
			to.Index = e.index
			to.Record = change.Whole
		}
	}
	return to, reads, false
}
