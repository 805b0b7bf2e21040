package archive

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
)

// inFlight is how far past its target time a point-in-time restore may need to read. An entry is timestamped
// before it is committed, so it may be in a later segment than the first one that covers its timestamp.
const inFlight = time.Minute

// To returns the plan without the segments that a restore to t does not read. The plan must lead to t.
func (p Plan) To(t Target) Plan {
	if t.Latest {
		return p
	}
	short := begin(p.Backup)
	for _, s := range p.Segments {
		if t.Index > 0 && short.Range.LastIndex >= t.Index || t.Index == 0 && short.Range.To.After(t.Moment.Add(inFlight)) {
			break
		}
		short.add(s)
	}
	return short
}

// LogBytes returns the size of the segments.
func (p Plan) LogBytes() (n int64) {
	for _, s := range p.Segments {
		n += s.Bytes
	}
	return n
}

// Copied is the result of CopyLog.
type Copied struct {
	Plan
	// NewBytes is the amount transferred. CheckedBytes is the amount that was already in the store and passed
	// verification.
	NewBytes, CheckedBytes int64
	// Repaired lists the corrupt segments that were replaced.
	Repaired []string
}

// mergeAttempts bounds how often the log is listed again because a follower has merged segments that were about to be read.
const mergeAttempts = 5

// CopyLog copies the segments needed for a restore to t. p must be the result of Choose for the source, and
// the caller must already have copied p.Backup, so that a prune keeps the segments. On success, every
// segment's checksum has been verified. waiting is as in backup.AwaitPrunes, and progress may be nil.
func CopyLog(ctx context.Context, to, from backup.Store, p Plan, t Target, waiting func(lock string), progress func(backup.Progress)) (Copied, error) {
	if len(p.To(t).Segments) == 0 {
		return Copied{Plan: p.To(t)}, nil
	}
	// A prune that began before the backup was there may be about to remove segments that this copy would rely on.
	if err := backup.AwaitPrunes(ctx, to, waiting); err != nil {
		return Copied{}, err
	}
	listed, err := List(ctx, to)
	if err != nil {
		return Copied{}, err
	}
	has := names(listed)
	var out Copied
	out.Plan, err = walk(ctx, from, p, t, progress, func(s Segment, meter io.Writer) error {
		damaged := false
		if has[s.Name()] {
			err := verify(ctx, to, s, meter)
			if err == nil {
				out.CheckedBytes += s.Bytes
				return nil
			}
			_, damaged = errors.AsType[*backup.DamagedError](err)
		}
		if err := copySegment(ctx, to, from, s, meter); err != nil {
			return err
		}
		out.NewBytes += s.Bytes
		if damaged {
			out.Repaired = append(out.Repaired, s.Name())
		}
		return nil
	})
	return out, err
}

// Check verifies the segments of p that a restore to t needs, and returns a *backup.DamagedError if one is
// corrupt or missing. progress may be nil.
func Check(ctx context.Context, from backup.Store, p Plan, t Target, progress func(backup.Progress)) error {
	_, err := walk(ctx, from, p, t, progress, func(s Segment, meter io.Writer) error { return verify(ctx, from, s, meter) })
	return err
}

// walk calls do once for each segment between p's backup and t, and returns the resulting plan. If a segment
// has been merged away, it continues with its replacements. do must write what it reads to meter.
func walk(ctx context.Context, from backup.Store, p Plan, t Target, progress func(backup.Progress), do func(s Segment, meter io.Writer) error) (Plan, error) {
	p = p.To(t)
	done := map[string]bool{}
	for attempt := 1; ; attempt++ {
		m := &meter{report: progress, Progress: backup.Progress{Total: p.LogBytes()}}
		var failed Segment
		var err error
		for _, s := range p.Segments {
			if m.begin(s); done[s.Name()] {
				continue
			}
			err = do(s, m)
			if err != nil {
				failed = s
				break
			}
			done[s.Name()] = true
		}
		if _, damaged := errors.AsType[*backup.DamagedError](err); damaged {
			intact, _ := p.Before(failed.Name())
			err = advise(err, intact)
		}
		if err == nil || attempt == mergeAttempts {
			return p, err
		}
		listed, listErr := List(ctx, from)
		if listErr != nil || names(listed)[failed.Name()] {
			return p, err
		}
		again, _ := Continue(p.Backup, listed)
		if again.Range.LastIndex < p.Range.LastIndex || again.Range.To.Before(p.Range.To) {
			return p, err
		}
		p = again.To(t)
	}
}

func copySegment(ctx context.Context, to, from backup.Store, s Segment, meter io.Writer) error {
	if adopted, err := backup.Adopt(ctx, to, from, s.Name(), s.Bytes); err != nil {
		return err
	} else if adopted {
		_, _ = meter.Write(nil) // This only reports the progress.
		return to.Sync(ctx, []string{s.Name()})
	}
	r, w := io.Pipe()
	read := make(chan error, 1)
	go func() {
		err := Read(ctx, from, s, io.MultiWriter(w, meter))
		_ = w.CloseWithError(err) // It always returns nil.
		read <- err
	}()
	err := Put(ctx, to, s, r)
	_ = r.Close() // This ends a Read that Put has given up on.
	if readErr := <-read; readErr != nil && !errors.Is(readErr, io.ErrClosedPipe) {
		return readErr
	}
	return err
}

// meter reports the bytes that are written to it as the progress of a series of segments.
type meter struct {
	backup.Progress
	report func(backup.Progress) // may be nil
	end    int64                 // end offset of the current segment, which may be read twice
}

func (m *meter) begin(s Segment) { m.Bytes, m.end = m.end, m.end+s.Bytes }

func (m *meter) Write(b []byte) (int, error) {
	m.Bytes = min(m.Bytes+int64(len(b)), m.end)
	if m.report != nil {
		m.report(m.Progress)
	}
	return len(b), nil
}

func names(segments []Segment) map[string]bool {
	has := make(map[string]bool, len(segments))
	for _, s := range segments {
		has[s.Name()] = true
	}
	return has
}
