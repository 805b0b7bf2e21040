package changefeed

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed/scan"
)

const (
	// nearEntries is how far behind the end of the log a new reader may start and still count as up to date
	// for its first scan.
	nearEntries = 64
	// behindAfter is how long a reader may go without reaching the end of the log before it is demoted to
	// catch-up priority. The grace period lets it ride out a burst of writes.
	behindAfter = 3 * time.Second
	// catchUpBytes replaces scanBytes for a reader that is catching up, so that it only uses a CPU for
	// milliseconds at a time.
	catchUpBytes = 64 << 10
)

// turns is a Reader's scan scheduling state.
type turns struct {
	dispatcher scan.Dispatcher
	near       bool      // it began near the end of the log, and has not scanned yet
	atEnd      time.Time // when a scan last reached the end of the log
	behind     bool      // the last scan was a catch-up scan
	idle       bool      // the last scan left nothing to read
}

// scan calls Read once the scheduler allows it. If ctx ends first, nothing is read, ran is false and more is
// true.
func (r *Reader) scan(ctx context.Context, limit int) (lines []*change.Line, more, ran bool, err error) {
	t, s := &r.turns, r.source
	read := func() scan.Result {
		r.read = time.Now()
		lines, more, err = r.Read(limit)
		_, refused := errors.AsType[api.ClientError](err)
		result := scan.Result{Interrupted: more, Failed: err != nil && !refused, Applied: max(r.seen, r.at.Index)}
		for _, line := range lines {
			result.Bytes += len(line.Text)
		}
		return result
	}
	if s.Scans == nil {
		read()
		t.idle = !more && err == nil
		return lines, more, true, err
	}
	class := scan.Throughput
	t.behind = !t.near && time.Since(t.atEnd) > behindAfter
	if t.behind {
		class = scan.CatchUp
	} else if r.mode == api.ModeLowLatency {
		class = scan.LowLatency
	}
	ran, again := s.Scans.Run(ctx, &t.dispatcher, r.Feed, class, read)
	t.idle = !again && err == nil
	if !ran {
		return nil, true, false, nil
	}
	t.near = false
	if err != nil {
		s.logFailedScan(r, err)
	} else if !more && !r.stopped {
		t.atEnd = time.Now()
		if t.behind {
			s.past.clear() // Otherwise it would stay ahead of readers that catch up later.
		}
	}
	return lines, more, true, err
}

// scanUntilDue is like scan, but stops waiting for the scheduler when the stream's next resolved line is due.
func (r *Reader) scanUntilDue(ctx context.Context) (lines []*change.Line, more bool, err error) {
	due := r.sent.Add(resolvedEvery)
	if r.sent.IsZero() { // Give the first scan time, so that the stream starts with any changes.
		due = time.Now().Add(resolvedEvery)
	}
	turn, cancel := context.WithDeadline(ctx, due)
	defer cancel()
	lines, more, ran, err := r.scan(turn, 0)
	if !ran {
		err = context.Cause(ctx)
	}
	return lines, more, err
}

// advanceInterval returns how long a reader in throughput mode batches changes.
func (s *Source) advanceInterval() time.Duration { return cmp.Or(s.AdvanceInterval, gatherFor) }
