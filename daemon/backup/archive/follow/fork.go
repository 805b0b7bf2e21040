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
// it lists the store.

// ErrStoreAhead means that a store has entries of the same cluster that its members lack.
var ErrStoreAhead = errors.New("the store has writes, possibly including user deletions, that the members lack")

var errRolledBack = fmt.Errorf("%w, because they were started from older copies of their disks; "+
	"restore from the store, or give those writes up and use another store", ErrStoreAhead)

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

// checkFork returns a *FatalError if the newest entries in the store differ from the cluster's. By Raft's Log Matching Property,
// they stand for all earlier ones. Entries that the members have discarded cannot be compared, and pass.
func (f *follower) checkFork(ctx context.Context) error {
	var newest archive.Segment
	for _, s := range f.view.segments {
		if s.After < s.Last && s.Last >= newest.Last {
			newest = s
		}
	}

	if newest.Last > 0 {
		differs, err := f.segmentDiffers(ctx, newest)
		if err := forkError(newest.Last, differs, err); err != nil {
			return err
		}
	}

	// A later backup may be from either side of a fork, so it cannot stand for the segments.
	if base := f.view.base; base.Index > newest.Last {
		differs, err := f.backupDiffers(ctx, base)
		return forkError(base.Index, differs, err)
	}
	return nil
}

// forkError returns the error for the outcome of comparing the store with the cluster at index.
func forkError(index uint64, differs bool, err error) error {
	switch {
	case errors.Is(err, ErrGap):
		return nil
	case err == nil && differs:
		return &FatalError{fmt.Errorf("the store's log differs from the cluster's at index %d: %w", index, errRolledBack)}
	}
	return err
}

// backupDiffers reports whether the cluster's entry at the index of b is from another term.
func (f *follower) backupDiffers(ctx context.Context, b backup.Backup) (bool, error) {
	entry, _, err := f.Cluster.Log(ctx, b.Index-1, 1)
	return entry.History == b.History && entry.Index == b.Index && entry.Term != b.Term, err
}

// segmentDiffers reports whether the cluster has other entries than s. It compares checksums, because a follower
// cannot decrypt its store.
func (f *follower) segmentDiffers(ctx context.Context, s archive.Segment) (bool, error) {
	fetched, file, err := f.Cluster.Log(ctx, s.After, max(s.Bytes, 1))
	isComparable := fetched.History == s.History && (int64(len(file)) >= s.Bytes || fetched.Index >= s.Last)
	if err != nil || !isComparable {
		return false, err
	}

	sum := blake3.Sum256(file[:min(int64(len(file)), s.Bytes)])
	if hex.EncodeToString(sum[:]) == s.Sum {
		return false, nil
	}

	// A truncated segment also fails the comparison, because s.Bytes comes from the store's listing.
	err = archive.Read(ctx, f.Store, s, io.Discard)
	if _, isCorrupt := errors.AsType[*backup.DamagedError](err); isCorrupt {
		return false, nil
	}
	return true, err
}
