package follow

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// A cluster that is started from a disk image keeps its history, but writes other entries at indexes that the store already
// has. Continuing the store's log with them would restore a mixture of both logs.
//
// Such a fork takes an outage and an election, so the follower looks for one after a failed round, in a new term, and whenever
// it lists the store. So does every full backup.

// ErrStoreAhead means that a store has entries of the same cluster that its members lack.
var ErrStoreAhead = errors.New("the store has writes, possibly including user deletions, that the members lack")

var errRolledBack = fmt.Errorf("%w, because they were started from older copies of their disks; "+
	"restore from the store, or give those writes up and use another store", ErrStoreAhead)

// forkError reports that a cluster lacks a store's entry at index in history.
type forkError struct {
	history  string
	index    uint64
	evidence string
}

func (e *forkError) Error() string { return e.evidence + ": " + errRolledBack.Error() }

func (e *forkError) Unwrap() error { return errRolledBack }

// RememberFork records in store the fork that err reports, if any, so that CheckFork and Run still find it after the members
// have compacted their log.
func RememberFork(ctx context.Context, store backup.Store, err error) {
	if fork, ok := errors.AsType[*forkError](err); ok {
		// The caller has the fork to report, and its next attempt tries again.
		_ = backup.RecordFork(ctx, store, fork.history, fork.index)
	}
}

// CheckNotAbandoned returns an error if a store's backups, newest first, show that a recovery has ended the history of s. The
// members that it gave up can still form a majority, or be recovered separately, and a backup from them would hide the
// recovered cluster's writes from a restore.
func CheckNotAbandoned(s api.Snapshot, backups []backup.Backup) error {
	own := slices.DeleteFunc(slices.Clone(backups), func(b backup.Backup) bool { return b.ClusterID != s.ClusterID })
	hasLaterEpoch := slices.ContainsFunc(own, func(b backup.Backup) bool { return ident.EpochOf(b.History) > ident.EpochOf(s.History) })

	// Separate recoveries have the same epoch. The store stays with the one that has the newest backup.
	hasRival := len(own) > 0 && IsRecoveredWithout(own[0].History, s.History)
	if hasLaterEpoch || hasRival {
		return fmt.Errorf("%w, because the cluster was recovered without them; "+
			"stop them, restore from the store, or give those writes up and use another store", ErrStoreAhead)
	}
	return nil
}

// IsRecoveredWithout reports whether the history named stored began with a recovery that is not in the past of own.
func IsRecoveredWithout(stored, own string) bool {
	epoch := ident.EpochOf(stored)
	return stored != own && epoch > 0 && epoch >= ident.EpochOf(own)
}

// CheckFork returns an error that matches ErrStoreAhead if store has entries of the cluster's history that the cluster lacks.
// It has to precede every full backup, which would otherwise hide those entries from a restore.
func CheckFork(ctx context.Context, cluster LogSource, store backup.Store) error {
	catalog, err := backup.Scan(ctx, store)
	if err != nil || len(catalog.Backups) == 0 {
		return err
	}
	segments, err := archive.List(ctx, store)
	if err != nil {
		return err
	}

	// The cluster is asked last, so that nothing in the listings is beyond its end.
	end, err := cluster.End(ctx)
	if err != nil {
		return err
	}

	v := view{history: end.History}
	if err := v.load(ctx, store, catalog, segments); err != nil {
		return err
	}

	c := comparison{cluster, store, &v}
	if err := c.checkEnd(ctx, end.Index); err != nil {
		return err
	}
	return c.checkEntries(ctx)
}

// comparison compares a cluster's log with what a store has of the same history.
type comparison struct {
	cluster LogSource
	store   backup.Store
	view    *view
}

// checkEnd returns a *FatalError if the store goes beyond end, the cluster's last index.
func (c comparison) checkEnd(ctx context.Context, end uint64) error {
	stored := max(c.view.newestSegment().Last, c.view.base.Index)
	if stored <= end {
		return nil
	}

	return c.forkAt(stored, fmt.Sprintf("the store's log ends at index %d, and the cluster's at %d", stored, end))
}

// checkEntries returns a *FatalError if the newest entries in the store differ from the cluster's. By Raft's Log Matching
// Property, they stand for all earlier ones.
func (c comparison) checkEntries(ctx context.Context) error {
	newest := c.view.newestSegment()
	if newest.Last > 0 {
		differs, err := c.segmentDiffers(ctx, newest)
		if err := c.judge(ctx, newest.Last, differs, err); err != nil {
			return err
		}
	}

	// A later backup may be from either side of a fork, so it cannot stand for the segments.
	if base := c.view.base; base.Index > newest.Last {
		differs, err := c.backupDiffers(ctx, base)
		return c.judge(ctx, base.Index, differs, err)
	}
	return nil
}

// judge returns the error for the outcome of comparing the store with the cluster at index. Entries that the members have
// discarded cannot be compared, so they pass unless an earlier comparison has failed.
func (c comparison) judge(ctx context.Context, index uint64, differs bool, err error) error {
	if errors.Is(err, ErrGap) {
		differs, err = backup.HasFork(ctx, c.store, c.view.history, index)
	}
	if err != nil || !differs {
		return err
	}

	return c.forkAt(index, fmt.Sprintf("the store's log differs from the cluster's at index %d", index))
}

func (c comparison) forkAt(index uint64, evidence string) error {
	return &FatalError{&forkError{history: c.view.history, index: index, evidence: evidence}}
}

// backupDiffers reports whether the cluster's entry at the index of b is from another term.
func (c comparison) backupDiffers(ctx context.Context, b backup.Backup) (bool, error) {
	entry, _, err := c.cluster.Log(ctx, b.Index-1, 1)
	return entry.History == b.History && entry.Index == b.Index && entry.Term != b.Term, err
}

// segmentDiffers reports whether the cluster has other entries than s. It compares checksums, because a follower
// cannot decrypt its store.
func (c comparison) segmentDiffers(ctx context.Context, s archive.Segment) (bool, error) {
	fetched, file, err := c.cluster.Log(ctx, s.After, max(s.Bytes, 1))
	isComparable := fetched.History == s.History && (int64(len(file)) >= s.Bytes || fetched.Index >= s.Last)
	if err != nil || !isComparable {
		return false, err
	}

	sum := blake3.Sum256(file[:min(int64(len(file)), s.Bytes)])
	if hex.EncodeToString(sum[:]) == s.Sum {
		return false, nil
	}

	// A truncated segment also fails the comparison, because s.Bytes comes from the store's listing.
	err = archive.Read(ctx, c.store, s, io.Discard)
	if _, isCorrupt := errors.AsType[*backup.DamagedError](err); isCorrupt {
		return false, nil
	}
	return true, err
}
