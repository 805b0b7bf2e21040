package status

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/cluster/member"
)

// changes tracks when a member's situation last changed.
type changes struct {
	mu        sync.Mutex
	situation string
	positions []position
	at        time.Time
}

// position is the applied index of a replica or of a copy, with the index that it has to reach.
type position struct{ applied, goal uint64 }

// catchesUp reports whether a position that was far behind has advanced. Ordinary writes do not count, and
// neither does a receding goal.
func catchesUp(before, now []position) bool {
	return !slices.EqualFunc(before, now, func(a, b position) bool { return a.applied == b.applied || a.applied+behindEvents >= a.goal })
}

// unchanged returns the time since the last change that an operator might be waiting for. It must be called
// every second.
func (s *Self) unchanged(m member.Status) time.Duration {
	situation, positions := s.situation(m)

	s.changes.mu.Lock()
	defer s.changes.mu.Unlock()
	// Warming counts as progress, because it ends automatically and a restart would only repeat it.
	if m.Warming || situation != s.changes.situation || catchesUp(s.changes.positions, positions) {
		s.changes.at = time.Now()
	}
	s.changes.situation = situation
	s.changes.positions = positions
	return time.Since(s.changes.at)
}

// situation returns a fingerprint of the member, and its positions.
func (s *Self) situation(m member.Status) (string, []position) {
	var b strings.Builder
	fmt.Fprintln(&b, m.Phase, m.Invited, m.ID, m.Ready, m.Roster.Version, m.Disk.Full)
	if s.opts.Peers != nil {
		for _, p := range s.opts.Peers() {
			fmt.Fprintln(&b, linked(p, time.Now()))
		}
	}
	if m.Data == nil {
		return b.String(), nil
	}

	r := m.Data.Replica
	fmt.Fprintln(&b, r.Leader, m.Data.Closed, m.Data.Quarantine != nil)
	positions := []position{{r.Applied, r.LeaderLast}}
	if install := m.Data.Install; install != nil {
		fmt.Fprintln(&b, install.Bytes, install.Entries)
	}
	if s.opts.Copies != nil {
		placement, own := copies.Status(s.opts.Copies)
		fmt.Fprintln(&b, placement.Version)
		for _, c := range own {
			fmt.Fprintln(&b, c.Ready, c.Received)
			positions = append(positions, position{c.Applied, r.Applied})
		}
	}
	return b.String(), positions
}
