package snapshot

import "time"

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
