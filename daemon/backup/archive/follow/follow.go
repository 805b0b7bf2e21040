// Package follow implements continuous backup. It archives a cluster's log to a backup store, and saves the
// full backups that serve as its base.
//
// The store is the only state. Each round resumes where the archived log ends, so a follower can be killed at
// any time, and running two only duplicates some entries. Full backups run concurrently with the rounds, so
// however long one takes, the log after it is already archived when it completes.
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
	"github.com/tidaldb/tidal/daemon/base/ident"
)

const (
	// Every is the interval between rounds. It leaves time to give up on a member within 10 seconds.
	Every = 4 * time.Second
	// hurry replaces Every after an error, and while the log grows quickly.
	hurry = time.Second
	// relistEvery is how often the follower lists the store to pick up changes made by other processes.
	relistEvery = 5 * time.Minute
	// ownerEvery is how often it looks for new backups, with which another cluster may have taken the store over.
	ownerEvery = 15 * time.Second
	// stopWithin limits the time spent on the final rounds during shutdown.
	stopWithin = 10 * time.Second
	// remindEvery is how often a persistent failure is logged.
	remindEvery = time.Minute
	// maxAhead is how far a member's clock may be ahead of the local clock and still be trusted.
	maxAhead = time.Minute
)

// ErrGap reports that no reachable member still has the requested entries.
var ErrGap = errors.New("the members no longer have that part of the log")

// FatalError is an error that retrying cannot fix. It stops Run.
type FatalError struct{ Err error }

func (e *FatalError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *FatalError) Unwrap() error { return e.Err }

// LogSource reads a cluster's log.
type LogSource interface {
	// End returns the end of the log, as a snapshot without entries.
	End(ctx context.Context) (api.Snapshot, error)
	// Log returns the description and contents of the log after the given index, stopping at the entry that
	// reaches maxBytes. It returns ErrGap if those entries are no longer available.
	Log(ctx context.Context, after uint64, maxBytes int64) (api.Snapshot, []byte, error)
}

// Cluster is the source of a continuous backup. Save is called concurrently with the other methods. Any
// method may return a *FatalError.
type Cluster interface {
	LogSource
	// Erasures returns the tombstones of the users who were deleted at or after since. It returns errors.ErrUnsupported
	// during an upgrade from a release that cannot list them.
	Erasures(ctx context.Context, since ident.Stamp) (api.Erasures, error)
	// Save saves a full backup in the store.
	Save(ctx context.Context) (backup.Backup, error)
}

// Watch monitors a store more cheaply than listing it. Any method may return a *FatalError.
type Watch interface {
	// Changed is called before each round, with the backup that the log continues, which may be zero. It reports whether the
	// store has to be listed again.
	Changed(ctx context.Context, base backup.Backup) (bool, error)
	// Stored is called after each segment that the store has accepted, with the range that can be restored, which may be zero.
	Stored(ctx context.Context, s archive.Segment, r archive.Range)
	// Confirm is called before Run returns nil, and returns an error unless the store can be restored up to the end of r.
	Confirm(ctx context.Context, r archive.Range) error
}

// Options configures Run. Fields are required unless noted otherwise.
type Options struct {
	Cluster Cluster
	// Store must time out stalled transfers.
	Store backup.Store
	// Watch detects changes that other processes make to the store. If it is nil, they are detected only by
	// the listing every 5 minutes.
	Watch Watch
	// Accept is given the store's backups, newest first, and returns an error if cluster must not write
	// there. The error stops Run.
	Accept func(cluster string, backups []backup.Backup) error
	// FullEvery is the age of the newest usable backup at which a new one is saved. Zero disables periodic
	// full backups.
	FullEvery time.Duration
	// Log receives status lines for the operator.
	Log func(line string)
}

type follower struct {
	Options
	full fullBackups

	view   view
	listed time.Time // when view was read; zero forces a reload
	wrote  bool      // the store has accepted a segment

	manifests   map[string]bool // the names in the store's backups directory at the last look
	ownerLooked time.Time       // when that was

	// comparedTerm is the term in which checkEntries has last passed, or nil if it has to be repeated.
	comparedTerm *uint64

	unremoved time.Time // when removing a segment last failed

	failing, reminded time.Time // when rounds started failing (zero if healthy), and when that was last logged
}

// Run archives the log until ctx is done. It then copies any remaining entries, and returns nil if they can
// be restored from the store. It returns earlier only with a *FatalError.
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
			RememberFork(ctx, f.Store, err)
			return &FatalError{err}
		}
		f.report(err)
		if err != nil {
			f.comparedTerm = nil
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

// isFatal reports whether err should stop Run. A permission error before the first successful write means
// that the store is misconfigured.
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

// round copies one segment. It returns the interval from its start to the next round, or 0 to continue
// immediately.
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
	if f.hasNewBackup(ctx) {
		f.listed = time.Time{}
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

	// This follows the read, so that it also covers a fork just before it.
	if f.comparedTerm == nil || *f.comparedTerm != s.Term {
		if err := (comparison{f.Cluster, f.Store, &f.view}).checkEntries(ctx); err != nil {
			return 0, err
		}
		f.comparedTerm = new(s.Term)
	}

	segment := archive.Segment{History: s.History, After: after, Last: s.Index, Until: s.Until, Sum: s.Files[0].Sum, Bytes: s.Bytes}
	if now := time.Now(); segment.Until.Sub(now) > maxAhead { // A wrong clock must not make the store look current for long.
		segment.Until = now.Truncate(time.Millisecond).UTC()
	}
	erasuresErr := f.keepErasures(ctx, segment, file) // A failure must not hold up the log.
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
	case erasuresErr != nil:
		return 0, erasuresErr
	case s.Bytes >= segmentBytes:
		f.view.sealed = max(f.view.sealed, s.Index)
		return 0, nil
	case s.Bytes >= segmentBytes/2 && after == last:
		return hurry, nil
	}
	return Every, nil
}

// hasNewBackup reports whether a backup has appeared in the store since the last call. It looks at most every ownerEvery,
// and leaves it to the round to report an unreachable store.
func (f *follower) hasNewBackup(ctx context.Context) bool {
	if time.Since(f.ownerLooked) < ownerEvery {
		return false
	}
	f.ownerLooked = time.Now()

	files, err := f.Store.List(ctx, "backups/")
	if err != nil {
		return false
	}

	names := map[string]bool{}
	isNew := false
	for _, file := range files {
		names[file.Name] = true
		isNew = isNew || !f.manifests[file.Name]
	}
	f.manifests = names
	return isNew
}

// relist reloads the view from the store, for the cluster's current history.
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
	if err := cmp.Or(f.Accept(end.ClusterID, c.All()), CheckNotAbandoned(end, c.All())); err != nil {
		return &FatalError{err}
	}
	v := f.view
	owner, isOwned := c.Owner()
	if isOwned && owner.ClusterID != end.ClusterID { // Accept has allowed a takeover, which needs a full backup.
		v.isSuperseded = true
	}
	if v.history != end.History {
		v = view{history: end.History, start: end.Index, isSuperseded: isOwned && owner.History != end.History}
	}
	v.shardsBegan = end.ShardsBegan
	if err := v.load(ctx, f.Store, c, segments); err != nil {
		return err
	}
	v.erasures, err = v.erasures.reload(ctx, f.Store, end.History)
	if err != nil {
		return err
	}
	if err := (comparison{f.Cluster, f.Store, &v}).checkEnd(ctx, end.Index); err != nil {
		return err
	}
	p, based := v.chain()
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
	f.comparedTerm = nil
	return nil
}

// usable returns the newest complete backup in history, or the zero Backup if there is none.
func usable(ctx context.Context, s backup.Store, all []backup.Backup, history string) (backup.Backup, error) {
	// Sort by log index, because the machines that saved the backups may have different clocks.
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

// skipGap handles the members no longer having the log after index last. It resumes at the next backup if
// there is one, and otherwise at the end of the log.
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
	f.listed = time.Time{} // Another process may have saved a backup since.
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
