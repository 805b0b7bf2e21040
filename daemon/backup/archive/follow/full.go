package follow

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
)

const (
	// The pause after a full backup that failed doubles from hurry up to maxRetry.
	maxRetry = 5 * time.Minute
	// A follower that is slower than the writes has one gap after the other. After freeBackups in a series, the pause between
	// two doubles from a minute up to maxPause. A series ends with twice that time without a backup.
	freeBackups = 3
	maxPause    = 16 * time.Minute
)

// fullBackups runs one full backup at a time beside the rounds.
type fullBackups struct {
	done   chan fullResult // nil: none is running
	cancel context.CancelFunc

	next     time.Time // none begins earlier
	saved    time.Time // when the last one succeeded
	series   int       // how many succeeded without a long pause
	failures int       // since the last success
}

type fullResult struct {
	backup.Backup
	err error
}

// stop ends the backup that is running, and reports whether there was one.
func (b *fullBackups) stop() bool {
	if b.done == nil {
		return false
	}
	b.cancel()
	<-b.done
	b.done = nil
	return true
}

// needsFull returns why a full backup is needed; empty: none is.
func (v *view) needsFull(every time.Duration, now time.Time) string {
	switch _, based := v.chain(); {
	case v.base.ID == "":
		return "the store has no base backup for this log"
	case !based:
		return "the log has a gap after the last one"
	case v.shardsBegan > v.base.Index:
		return "a shard was created or reset after the last one"
	case every > 0 && now.Sub(v.base.TakenAt) >= every:
		return "the last one is older than " + every.String()
	}
	return ""
}

// tendFull begins a full backup if one is needed and may begin, and takes note of one that has ended.
func (f *follower) tendFull(ctx context.Context) error {
	select {
	case result := <-f.full.done:
		return f.endFull(result)
	default:
	}
	if f.full.done != nil || f.listed.IsZero() || time.Now().Before(f.full.next) {
		return nil
	}
	why := f.view.needsFull(f.FullEvery, time.Now())
	if why == "" {
		return nil
	}
	f.Log("saving a full backup, because " + why)
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan fullResult, 1)
	f.full.done, f.full.cancel = done, cancel
	go func() {
		b, err := f.Cluster.Save(ctx)
		if err == nil {
			// A prune that has not seen the backup may remove the segments after it. The next listing has to show that.
			err = backup.AwaitPrunes(ctx, f.Store, nil)
		}
		done <- fullResult{b, err}
	}()
	return nil
}

// endFull takes note of the result of a full backup. Error: *FatalError.
func (f *follower) endFull(r fullResult) error {
	b, now := &f.full, time.Now()
	b.cancel()
	b.done, f.listed = nil, time.Time{}
	if fatal, ok := errors.AsType[*FatalError](r.err); ok {
		return fatal
	}
	if r.err != nil {
		pause := min(hurry<<min(b.failures, 10), maxRetry)
		b.failures, b.next = b.failures+1, now.Add(pause)
		f.Log(fmt.Sprintf("the full backup failed; trying again in %s: %v", pause, r.err))
		return nil
	}
	if now.Sub(b.saved) >= 2*maxPause {
		b.series = 0
	}
	b.series, b.failures, b.saved = b.series+1, 0, now
	if b.series > freeBackups {
		b.next = now.Add(min(time.Minute<<min(b.series-freeBackups-1, 10), maxPause))
	}
	if f.FullEvery > 0 && b.next.Sub(now) > f.FullEvery {
		b.next = now.Add(f.FullEvery)
	}
	f.Log(fmt.Sprintf("saved backup %s at index %d", r.Short(), r.Index))
	return nil
}
