package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/state"
)

// newStateBytes is the size below which a state that was never scrubbed counts as just written. Its first pass would otherwise meet the
// first load of a new cluster.
const newStateBytes = 64 << 10

// scrubber reads the whole state of the replica again and again, to find what is no longer as it was written.
type scrubber struct {
	integrity.Scrubber
	opts    *Options
	last    integrity.Stamp
	damaged func(*Opening, error)
}

// start scrubs the state of o again and again. end stops it, before the store is closed.
func (s *scrubber) start(o *Opening) (end func()) {
	pace := s.opts.Scrub.WithDefaults()
	if s.opts.Foreground || pace.Every < 0 {
		return func() {}
	}
	if s.last.Load().IsZero() && o.Store.Bytes() < newStateBytes {
		_ = s.last.Store(s.opts.Now()) // Without the stamp, the first pass only comes sooner.
	}

	members := s.opts.Cluster.Roster().Members
	nth := max(0, slices.IndexFunc(members, func(x membership.Member) bool { return x.ID == s.opts.Self }))
	ctx, stop := context.WithCancel(context.Background())
	var done sync.WaitGroup
	schedule := integrity.Schedule{Pace: pace, Nth: nth, Members: len(members), Last: s.last, Now: s.opts.Now, Logger: s.opts.Logger}
	done.Go(func() { schedule.Run(ctx, func() bool { return s.scrub(ctx, o, pace.Rate) }) })
	return func() {
		stop()
		done.Wait()
	}
}

// scrub is one pass over the state of o, at most rate bytes per second; 0: no limit. If it finds damage, it
// quarantines the replica. It reports whether the whole state is sound.
func (s *scrubber) scrub(ctx context.Context, o *Opening, rate int64) bool {
	err := s.Scrub(ctx, o.Store, rate, s.opts.Now, func(bytes int) { s.opts.Metrics.scrubbed.Add(float64(bytes)) })
	switch {
	case err == nil:
		s.opts.Metrics.scrubs.WithLabelValues("sound").Inc()
		s.opts.Logger.Info("state scrubbed", slog.Uint64("index", s.Status().Index), slog.Int64("bytes", s.Status().Bytes))
	case ctx.Err() != nil || errors.Is(err, state.ErrClosed):
		s.opts.Metrics.scrubs.WithLabelValues("ended").Inc()
	default:
		s.opts.Metrics.scrubs.WithLabelValues("rot").Inc()
		s.damaged(o, fmt.Errorf("scrub: %w", err))
	}
	return err == nil
}
