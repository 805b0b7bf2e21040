// Package follow keeps copying the log of a cluster to a backup store, and saves the full backups that the log continues.
//
// The store is the only state. Each round continues where the log in it ends, so a follower may be killed at any
// time, and two of them only write some entries twice. Full backups are saved beside the rounds: the log after a backup is
// in the store by the time that the backup is, however long that takes.
package follow

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

const (
	// Every is the time from one round to the next. It leaves room to give up a member within 10 seconds.
	Every = 4 * time.Second
	// hurry replaces Every after an error, and while the log grows quickly.
	hurry = time.Second
	// relistEvery is how often the follower looks at what others have done to the store.
	relistEvery = 5 * time.Minute
	// stopWithin bounds the last rounds.
	stopWithin = 10 * time.Second
	// remindEvery is how often a failure that lasts is logged.
	remindEvery = time.Minute
	// maxAhead is how far the time of a member may be ahead of this machine's and still be believed.
	maxAhead = time.Minute
)

// ErrGap reports that no member that responds has the entries after an index.
var ErrGap = errors.New("the members no longer have that part of the log")

// FatalError is an error that trying again does not mend. It ends Run.
type FatalError struct{ Err error }

func (e *FatalError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *FatalError) Unwrap() error { return e.Err }

// Cluster is what a follower reads. Save is called while the other methods are. Any error may be a *FatalError.
type Cluster interface {
	// End returns the end of the log, as a snapshot without entries.
	End(ctx context.Context) (api.Snapshot, error)
	// Log returns the log after an index and its file, which ends early with the entry that brings it to maxBytes. Error: ErrGap.
	Log(ctx context.Context, after uint64, maxBytes int64) (api.Snapshot, []byte, error)
	// Save saves a full backup in the store.
	Save(ctx context.Context) (backup.Backup, error)
}

// Watch looks at a store more cheaply than a listing does. Any error may be a *FatalError.
type Watch interface {
	// Changed is called before each round, with the backup that the log continues, which may be zero. It reports whether the
	// store has to be listed again.
	Changed(ctx context.Context, base backup.Backup) (bool, error)
	// Stored is called after each segment that the store has accepted, with the range that can be restored, which may be zero.
	Stored(ctx context.Context, s archive.Segment, r archive.Range)
	// Confirm is called before Run returns nil, and returns an error unless the store can be restored up to the end of r.
	Confirm(ctx context.Context, r archive.Range) error
}

// Options configures Run. Every field without a remark is required.
type Options struct {
	Cluster Cluster
	// Store has to give up transfers that stall.
	Store backup.Store
	// Watch notices what others do to the store; nil: only the listing every 5 minutes does.
	Watch Watch
	// Accept returns an error, which ends Run, if a cluster must not write to a store with these backups, the newest first.
	Accept func(cluster string, backups []backup.Backup) error
	// FullEvery is the age of the newest usable backup at which another one is saved; 0: none is saved for its age.
	FullEvery time.Duration
	// Log gets each line for the operator.
	Log func(line string)
}

type follower struct {
	Options
	full fullBackups

	view   view
	listed time.Time // when view was read; zero: it has to be read again
	wrote  bool      // the store has accepted a segment

	unremoved time.Time // when a segment could last not be removed

	failing, reminded time.Time // since when rounds fail, and when that was logged; zero: they succeed
}

// Run follows the log until ctx ends. Then it copies what has been written meanwhile, and returns nil if the store can restore it. It returns
// earlier only with a *FatalError.
func Run(ctx context.Context, o Options) error {
	f := &follower{Options: o}
	defer f.full.stop()
	for ctx.Err() == nil {
		began := time.Now()
		pause, err := f.round(ctx)
		if ctx.Err() != nil {
			break
		}
		if err == nil {
			err = f.tendFull(ctx)
		}
		if f.isFatal(err) {
			return &FatalError{err}
		}
		f.report(err)
		if err != nil {
			began, pause = time.Now(), hurry
		} else if pause > 0 {
			f.removeReplaced(ctx, began.Add(pause))
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause - time.Since(began)):
		case result := <-f.full.done:
			if err := f.endFull(result); err != nil {
				return err
			}
		}
	}
	return f.finish(ctx)
}

// isFatal reports whether err ends Run. A store that has never taken a segment for lack of permission was named by mistake.
func (f *follower) isFatal(err error) bool {
	_, fatal := errors.AsType[*FatalError](err)
	return fatal || !f.wrote && (errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR))
}

// finish copies the rest of the log after ctx has ended.
func (f *follower) finish(ctx context.Context) error {
	if f.full.stop() {
		f.listed = time.Time{} // The backup may have been completed.
	}
	ctx = context.WithoutCancel(ctx)
	copying, cancel := context.WithTimeout(ctx, stopWithin)
	defer cancel()
	for pause := time.Duration(0); pause == 0; {
		var err error
		pause, err = f.round(copying)
		if err != nil {
			return fmt.Errorf("copy the end of the log: %w", err)
		}
	}
	p, based := f.view.chain()
	if !based {
		return errors.New("stopped before a full backup was complete, so the newest writes cannot be restored")
	}
	if f.Watch != nil {
		if err := f.Watch.Confirm(ctx, p.Range); err != nil {
			return err
		}
	}
	f.Log(fmt.Sprintf("stopped; the store covers writes up to %s (index %d)", p.Range.To.Format(time.RFC3339), p.Range.LastIndex))
	return nil
}

// report logs when rounds begin to fail, while they do, and when they succeed again.
func (f *follower) report(err error) {
	now := time.Now()
	switch {
	case err == nil && !f.failing.IsZero():
		f.Log(fmt.Sprintf("following again after %s", now.Sub(f.failing).Round(time.Second)))
		f.failing = time.Time{}
	case err != nil && f.failing.IsZero():
		f.Log("the log was not copied; trying again: " + err.Error())
		f.failing, f.reminded = now, now
	case err != nil && now.Sub(f.reminded) >= remindEvery:
		f.Log(fmt.Sprintf("the log has not been copied for %s; trying again: %v", now.Sub(f.failing).Round(time.Second), err))
		f.reminded = now
	}
}

// round copies one segment, and returns the time from its beginning to the next round; 0: there is more to do at once.
func (f *follower) round(ctx context.Context) (time.Duration, error) {
	if f.Watch != nil {
		changed, err := f.Watch.Changed(ctx, f.view.base)
		if err != nil {
			return 0, err
		}
		if changed {
			f.listed, f.full.next, f.wrote = time.Time{}, time.Time{}, false
		}
	}
	if time.Since(f.listed) >= relistEvery {
		if err := f.relist(ctx); err != nil {
			return 0, err
		}
	}
	p, _ := f.view.next()
	last := p.Range.LastIndex
	after := mergeFrom(p, f.view.sealed)
	s, file, err := f.Cluster.Log(ctx, after, segmentBytes)
	switch {
	case errors.Is(err, ErrGap) && after < last:
		f.view.sealed = last
		return 0, nil
	case errors.Is(err, ErrGap):
		return 0, f.skipGap(ctx, last)
	case err != nil:
		return 0, err
	case s.History != f.view.history:
		f.listed = time.Time{}
		return 0, nil
	}
	segment := archive.Segment{History: s.History, After: after, Last: s.Index, Until: s.Until, Sum: s.Files[0].Sum, Bytes: s.Bytes}
	if now := time.Now(); segment.Until.Sub(now) > maxAhead { // A wrong clock must not make the store look current for long.
		segment.Until = now.Truncate(time.Millisecond).UTC()
	}
	if err := archive.Put(ctx, f.Store, segment, bytes.NewReader(file)); err != nil {
		return 0, err
	}
	f.wrote, f.view.shardsBegan = true, s.ShardsBegan
	f.view.add(segment)
	if f.Watch != nil {
		chain, based := f.view.chain()
		if !based {
			chain = archive.Plan{}
		}
		f.Watch.Stored(ctx, segment, chain.Range)
	}
	switch {
	case s.Bytes >= segmentBytes:
		f.view.sealed = max(f.view.sealed, s.Index)
		return 0, nil
	case s.Bytes >= segmentBytes/2 && after == last:
		return hurry, nil
	}
	return Every, nil
}

// relist reads the store, and finds the history that the cluster has now.
func (f *follower) relist(ctx context.Context) error {
	segments, err := archive.List(ctx, f.Store)
	if err != nil {
		return err
	}
	c, err := backup.Scan(ctx, f.Store)
	if err != nil {
		return err
	}
	// The cluster is asked last, so that nothing in the listings is beyond its end.
	end, err := f.Cluster.End(ctx)
	if err != nil {
		return err
	}
	if err := f.Accept(end.ClusterID, c.All()); err != nil {
		return &FatalError{err}
	}
	v := f.view
	if v.history != end.History {
		v = view{history: end.History, start: end.Index}
	}
	v.shardsBegan = end.ShardsBegan
	v.segments = slices.DeleteFunc(segments, func(s archive.Segment) bool { return s.History != end.History })
	v.base, err = usable(ctx, f.Store, c.Backups, end.History)
	if err != nil {
		return err
	}
	v.backups = indexes(c.Backups, end.History)
	p, based := v.chain()
	if p.Range.LastIndex > end.Index {
		return &FatalError{fmt.Errorf("the store contains this cluster's log up to index %d, but the cluster's log ends at %d, so its data was replaced by an older copy; use another store", p.Range.LastIndex, end.Index)}
	}
	if v.history != f.view.history {
		if f.view.history != "" {
			f.Log("the cluster was recovered or replaced, so its log does not continue the one in the store")
			f.full.stop()
		}
		next, behind := v.next()
		line := fmt.Sprintf("following cluster %s after index %d", end.ClusterID, next.Range.LastIndex)
		if behind {
			line += ", where the log in the store ends"
		} else if based {
			line += ", which continues backup " + p.Backup.Short()
		}
		f.Log(line)
	}
	f.view, f.listed = v, time.Now()
	return nil
}

// usable returns the newest backup of a history whose files are all there; the zero Backup if there is none.
func usable(ctx context.Context, s backup.Store, all []backup.Backup, history string) (backup.Backup, error) {
	// The order is that of the log, because the clocks of those who save may differ.
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b backup.Backup) int { return cmp.Compare(b.Index, a.Index) })
	for _, b := range all {
		if b.History != history || b.Until.IsZero() {
			continue
		}
		if whole, err := backup.Complete(ctx, s, b); whole || err != nil {
			return b, err
		}
	}
	return backup.Backup{}, nil
}

// indexes returns the indexes of the backups of a history, in ascending order.
func indexes(all []backup.Backup, history string) (sorted []uint64) {
	for _, b := range all {
		if b.History == history {
			sorted = append(sorted, b.Index)
		}
	}
	slices.Sort(sorted)
	return sorted
}

// skipGap goes on at the next backup, or else at the end of the log, after the members have refused what follows index last.
func (f *follower) skipGap(ctx context.Context, last uint64) error {
	end, err := f.Cluster.End(ctx)
	if err != nil {
		return err
	}
	const skipped = "the members no longer have the log after index %d; resuming after index %d"
	if _, behind := f.view.next(); behind && end.History == f.view.history {
		f.view.lost = last + 1
		next, _ := f.view.next()
		f.Log(fmt.Sprintf(skipped, last, next.Range.LastIndex))
		return nil
	}
	f.listed = time.Time{} // Somebody else may have saved a backup since.
	switch {
	case end.History != f.view.history:
	case end.Index <= last:
		return fmt.Errorf("read the log after index %d: %w", last, ErrGap)
	default:
		f.Log(fmt.Sprintf(skipped, last, end.Index))
		f.view.start, f.view.lost = end.Index, last+1
	}
	return nil
}
