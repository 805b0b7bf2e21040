package snapshot

import (
	"maps"
	"slices"
	"time"
)

// followedFor is how long a log request takes precedence over requests for later entries, which may come from
// a faster backup follower.
const followedFor = time.Minute

// Follow records that a backup follower is copying the log starting at index.
func (s *Stager) Follow(index uint64) {
	now := s.opts.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := &s.mu.followed; p.index == 0 || index <= p.index || now.Sub(p.since) >= followedFor {
		*p = pin{index: index, since: now}
	}
}

// Followed returns the first entry that a backup follower may still request, or 0 if none has made a request
// within the maximum pin age. Unlike a pin, this is only a hint: if the entry is gone, the follower takes a
// full backup.
func (s *Stager) Followed() uint64 {
	now := s.opts.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.mu.followed.since) >= s.opts.PinAge {
		return 0
	}
	return s.mu.followed.index
}

const (
	// wantedFor is how long the log is retained after a change feed snapshot was last read. It gives the
	// consumer time to fetch the next page, to reconnect, and to read the changes that follow the snapshot.
	wantedFor = 10 * time.Minute
	// maxWanted limits the snapshots that are tracked individually.
	maxWanted = 1024
)

// Want records that a consumer reading a change feed snapshot needs the log starting at index.
func (s *Stager) Want(index uint64) {
	now := s.opts.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.wanted == nil {
		s.mu.wanted = map[uint64]time.Time{}
	}
	if _, known := s.mu.wanted[index]; !known && len(s.mu.wanted) >= maxWanted {
		last := slices.Max(slices.Collect(maps.Keys(s.mu.wanted)))
		delete(s.mu.wanted, last)
		index = min(index, last) // One hint covers both.
	}
	s.mu.wanted[index] = now
}

// Wanted returns the first entry that change feed snapshots need, or 0 if none does. Like Followed, it is
// only a hint.
func (s *Stager) Wanted() (first uint64) {
	now := s.opts.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for index, since := range s.mu.wanted {
		if now.Sub(since) >= wantedFor {
			delete(s.mu.wanted, index)
		} else if first == 0 || index < first {
			first = index
		}
	}
	return first
}
