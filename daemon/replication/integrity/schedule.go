package integrity

import (
	"context"
	"log/slog"
	"time"

	"github.com/tidaldb/tidal/daemon/base/beat"
)

// Stamp persists a timestamp across restarts.
type Stamp interface {
	// Load returns the zero time if none was stored, or if it cannot be read.
	Load() time.Time
	Store(time.Time) error
}

// Schedule determines when scrubs start.
type Schedule struct {
	Pace Pace // with defaults applied
	// Nth is this member's position in a cluster of Members members. It staggers their scrubs; see
	// Pace.First.
	Nth, Members int
	// Last stores when the last complete scrub finished. It avoids a scrub after every restart, which would
	// use half a core for minutes just when reads need it. If Last is nil, every start triggers a scrub.
	Last   Stamp
	Now    func() time.Time
	Logger *slog.Logger
}

// Run calls pass whenever a scrub is due, until ctx is cancelled. pass reports whether it read all the data
// and found no corruption.
func (s Schedule) Run(ctx context.Context, pass func() (complete bool)) {
	if s.Pace.Every < 0 {
		return
	}

	for wait := s.firstWait(); beat.Sleep(ctx, wait); wait = s.Pace.Every {
		if !pass() || s.Last == nil {
			continue
		}
		if err := s.Last.Store(s.Now()); err != nil {
			s.Logger.Warn("time of the scrub not stored; a restart will repeat it", slog.Any("err", err))
		}
	}
}

func (s Schedule) firstWait() time.Duration {
	first := s.Pace.First(s.Nth, s.Members)
	if s.Last == nil {
		return first
	}

	age := s.Now().Sub(s.Last.Load())
	if age < 0 { // A clock was wrong, so the age is unknown.
		return first
	}
	return max(first, s.Pace.Every-age)
}
