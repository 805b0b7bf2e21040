package snapshot

import (
	"log/slog"
	"math"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Unpinned is the result of Pinned if there is no pin.
const Unpinned = math.MaxUint64

// pin keeps the log entries from index on.
type pin struct {
	index uint64 // 0: no pin
	since time.Time
}

// pins are the reasons to keep log entries that could otherwise be dropped.
type pins struct {
	staging   pin                    // an artifact is being made
	staged    pin                    // an artifact is offered
	consumers map[ident.MemberID]pin // for members that fetch an artifact, or whose log has not reached it yet
	carried   pin                    // lowest pin of the leader
	ended     uint64                 // index of the newest carried pin that the cap has ended
}

// Following describes the progress of the other members, as far as pins depend on it.
type Following struct {
	// Match is the last index at which the log of each other member is known to equal the leader's log, or 0 while
	// nothing is streamed to that member; nil on a follower.
	Match map[ident.MemberID]uint64
	// Cap is the index below which pins have no effect, so that the size of the log stays bounded.
	Cap uint64
	// Erasable is the index below which the log should be dropped because it has deleted users. An unused artifact gives way to that.
	Erasable uint64
	// Full is set if the disk is full. An unused artifact gives way to that too, because it keeps the files of deleted data.
	Full bool
}

// unusedFor is how long an artifact that is in the way stays after a file of it was read, because a backup fetches one
// file at a time. An artifact that was never read stays for its TTL: a backup stages all shards before it reads the first.
const unusedFor = 5 * time.Second

// Pinned removes expired pins, and returns the lowest index that must stay in the log; Unpinned if there is none.
// It is called about once a second. A pin ends when its consumer's log has reached it, when the artifact expires,
// at its maximum age, and when it falls below the cap.
func (s *Stager) Pinned(f Following) uint64 {
	now := s.opts.Now()
	type end struct {
		pin
		consumer ident.MemberID // 0: not a consumer's pin
	}
	var ends []end
	over := func(p pin, consumer ident.MemberID) bool {
		if p.index == 0 || p.index >= f.Cap && now.Sub(p.since) < s.opts.PinAge {
			return false
		}
		ends = append(ends, end{p, consumer})
		return true
	}
	s.mu.Lock()
	atRest := !s.mu.staging && s.mu.transfers == 0
	p := &s.mu.pins
	for id, c := range p.consumers {
		if match, ok := f.Match[id]; ok && match+1 >= c.index || over(c, id) {
			delete(p.consumers, id)
		}
	}
	var gone *artifact
	a := s.mu.current
	unused := a != nil && a.users == 1 && !a.read.IsZero() && now.Sub(a.read) >= unusedFor
	givesWay := unused && (f.Full || s.outdated(a) || a.index()+1 < f.Erasable)
	if p.staged.index != 0 && (givesWay || now.Sub(p.staged.since) >= s.opts.TTL || over(p.staged, 0)) {
		gone = s.dropCurrentLocked()
	}
	switch {
	case reached(p.carried.index, f.Match):
		p.carried = pin{}
	case over(p.carried, 0):
		if p.carried.index < f.Cap {
			p.ended = p.carried.index
		}
		p.carried = pin{}
	}
	lowest := p.lowest()
	s.mu.Unlock()
	if atRest {
		s.throttle.rest()
	}
	s.remove(gone)
	for _, p := range ends {
		s.metrics.capHits.Inc()
		s.opts.Logger.Warn("log no longer kept for a snapshot", slog.Any("group", s.opts.Group), slog.Any("peer", p.consumer),
			slog.Uint64("index", p.index), slog.Duration("took", now.Sub(p.since)))
		if p.consumer != 0 && s.opts.PinEnded != nil {
			s.opts.PinEnded(p.consumer, p.index)
		}
	}
	return lowest
}

// reached reports whether the logs of all other members have reached index.
func reached(index uint64, match map[ident.MemberID]uint64) bool {
	for _, m := range match {
		if m+1 < index {
			return false
		}
	}
	return match != nil
}

func (p *pins) lowest() uint64 {
	lowest := uint64(Unpinned)
	note := func(p pin) {
		if p.index != 0 {
			lowest = min(lowest, p.index)
		}
	}
	note(p.staging)
	note(p.staged)
	note(p.carried)
	for _, c := range p.consumers {
		note(c)
	}
	return lowest
}

// Carry stores the lowest index that the leader has pinned, 0 for none, so that the next leader can serve the same
// consumers. A pin that the cap has ended on this member is not restored by later pings.
func (s *Stager) Carry(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if index <= s.mu.pins.ended {
		index = 0
	}
	s.mu.pins.carried = pin{index: index, since: s.opts.Now()}
}

// Announce returns the lowest pinned index, or 0. The leader sends it to the other members.
func (s *Stager) Announce() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if lowest := s.mu.pins.lowest(); lowest != Unpinned {
		return lowest
	}
	return 0
}

// Retention is the input for the decision how much of a log may be dropped.
type Retention struct {
	First   uint64 // first index of the log
	Flushed uint64 // the durable applied index: later entries exist only in the log
	Size    uint64 // dropping the entries below it brings the log to its target size
	Cap     uint64 // dropping the entries below it brings the log to its maximum size; at most Size
	Pinned  uint64 // Unpinned: no pin
	Feeds   uint64 // the first entry that is kept for the consumers of change feeds; 0: none is
	// Shards is the first entry that a copy of a shard needs; 0: there are no shards. Like those that are not flushed,
	// the entries from there on may exist only in logs.
	Shards uint64
	// Copies is the first entry that a copy on this member needs; 0: none does. The cap does not apply, because the
	// leader counts such a copy as soon as it has applied the entries, before it has stored them.
	Copies uint64
	// Live has the match indexes of the followers that are in contact with this leader. After a lost or late
	// message raft sends entries again from right after the match index, and without them would require an
	// unnecessary snapshot.
	Live []uint64
}

// Keep returns the first index that must stay in the log. It is a pure function.
func (r Retention) Keep() uint64 {
	keep := r.Size
	if r.Feeds > 0 {
		keep = min(keep, r.Feeds)
	}
	others := r.Pinned
	for _, match := range r.Live {
		if match+1 >= r.First { // otherwise the follower needs an artifact, not the log
			others = min(others, match+1)
		}
	}
	if r.Copies > 0 {
		keep = min(keep, r.Copies)
	}
	if r.Shards > 0 {
		keep = min(keep, r.Shards)
	}
	return min(keep, max(others, r.Cap), r.Flushed+1)
}
