package status

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/copies"
	"github.com/tidaldb/tidal/daemon/member"
)

// changes remembers when the situation of a member last changed.
type changes struct {
	mu        sync.Mutex
	situation string
	at        time.Time
}

// unchanged returns for how long nothing has changed that an operator could be waiting for. It must be called every second.
func (s *Self) unchanged(m member.Status) time.Duration {
	situation := s.situation(m)

	s.changes.mu.Lock()
	defer s.changes.mu.Unlock()
	if situation != s.changes.situation {
		s.changes.situation, s.changes.at = situation, time.Now()
	}
	return time.Since(s.changes.at)
}

// situation is a fingerprint of the member. A position is part of it only while it is behind, so that catching up counts as a
// change, and the usual writes do not.
func (s *Self) situation(m member.Status) string {
	var b strings.Builder
	behind := func(position, goal uint64) {
		if position+behindEvents < goal {
			fmt.Fprintln(&b, position)
		}
	}

	fmt.Fprintln(&b, m.Phase, m.Ready, m.Roster.Version, m.Disk.Full)
	if s.opts.Peers != nil {
		for _, p := range s.opts.Peers() {
			fmt.Fprintln(&b, linked(p, time.Now()))
		}
	}
	if m.Data == nil {
		return b.String()
	}

	r := m.Data.Replica
	fmt.Fprintln(&b, r.Leader, m.Data.Closed, m.Data.Quarantine != nil)
	behind(r.Applied, r.LeaderLast)
	if install := m.Data.Install; install != nil {
		fmt.Fprintln(&b, install.Bytes)
	}
	if s.opts.Copies != nil {
		placement, own := copies.Status(s.opts.Copies)
		fmt.Fprintln(&b, placement.Version)
		for _, c := range own {
			fmt.Fprintln(&b, c.Ready, c.Received)
			behind(c.Applied, r.Applied)
		}
	}
	return b.String()
}
