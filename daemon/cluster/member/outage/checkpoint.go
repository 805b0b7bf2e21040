package outage

import (
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Checkpoint is a mark as stored on disk. It dates an outage during which every member was down.
type Checkpoint struct {
	Boot    uint64         `json:"boot"`
	SavedAt time.Time      `json:"saved_at"`
	Mark    api.CommitMark `json:"mark"`
}

// Checkpoint returns the mark to store, or nil if the stored one must not be replaced yet.
func (t *Tracker) Checkpoint(now Instant, boot uint64) *Checkpoint {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.loaded || !t.mark.exists() {
		return nil
	}
	return &Checkpoint{Boot: boot, SavedAt: now.Wall, Mark: t.current(now.Monotonic).CommitMark}
}

// Stored is what a member finds on its disk at startup.
type Stored struct {
	Checkpoint Checkpoint // zero if it is missing or corrupt
	LastEntry  time.Time  // when the log's last entry was written; zero if unknown
	Boot, Term uint64     // the member's current boot and term
}

// Load merges the mark from before the restart. It must be called once, with a zero s on a new member.
func (t *Tracker) Load(now Instant, s Stored) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.loaded = true
	if m := s.mark(now.Wall); m.exists() {
		m.at = now.Monotonic.Add(m.at.Sub(now.Wall))
		t.mark = merge(t.mark, m)
	}
}

// mark returns the stored mark on the wall clock. It ignores times in the future, which come from a wrong clock.
func (s Stored) mark(now time.Time) mark {
	var m mark
	c := s.Checkpoint
	if !c.SavedAt.IsZero() && !c.SavedAt.After(now) && c.Mark.Term <= s.Term {
		m = received(c.Mark, c.SavedAt)
	}
	m.Indirect = true

	// A process that stored no checkpoint, such as an earlier version, may have committed since.
	if c.Boot+1 != s.Boot {
		m.Final = false
	}

	// Checkpoints are not synced, so after a power failure the log may be more recent. Entries after a final mark
	// prove nothing, because they were not committed.
	if m.Final || !s.LastEntry.After(m.at) || s.LastEntry.After(now) {
		return m
	}
	if m.exists() {
		m.ClockMS += s.LastEntry.Sub(m.at).Milliseconds()
	} else {
		m.ClockMS = s.LastEntry.UnixMilli()
	}
	m.at = s.LastEntry
	return m
}
