package snapshot

import (
	"maps"
	"slices"
	"time"
)

// followedFor is how long a request for the log outweighs those for later entries, which may come from a faster backup.
const followedFor = time.Minute

// Follow notes that a backup is copying the log from index on.
func (s *Stager) Follow(index uint64) {
	now := s.opts.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := &s.mu.followed; p.index == 0 || index <= p.index || now.Sub(p.since) >= followedFor {
		*p = pin{index: index, since: now}
	}
}

// Followed returns the first entry that a backup may still ask for; 0: none has asked for the maximum age of a pin. Unlike a
// pin, it is only a wish: the backup saves the whole state if the entry is gone.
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
	// wantedFor is how long the log is kept after the last read of a change feed's snapshot: for the next page, for a consumer
	// that connects again, and for the changes that follow the rows.
	wantedFor = 10 * time.Minute
	// maxWanted bounds the snapshots that are told apart.
	maxWanted = 1024
)

// Want notes that the reader of a change feed's snapshot needs the log from index on.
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
		index = min(index, last) // one wish stands for both
	}
	s.mu.wanted[index] = now
}

// Wanted returns the first entry that the snapshots of change feeds need; 0: none does. Like Followed, it is only a wish.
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
