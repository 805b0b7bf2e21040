package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

// claim checks that the snapshot's cluster may save to store, and prepares saver to make its backup the newest.
// accept is as in follow.Options.
func claim(ctx context.Context, store backup.Store, s api.Snapshot, saver *backup.Saver, accept func(string, []backup.Backup) error) error {
	c, err := backup.Scan(ctx, store)
	if err != nil {
		return nil // The next step reports an unreadable store.
	}

	saver.Supersedes = c.Takeover(s)
	return accept(s.ClusterID, c.All())
}

// confirmStopped returns a *cmderr.RefusedError if the cluster owner is still writing to store, which place names. No
// override lifts that refusal, because a takeover would stop a running cluster's backups.
func confirmStopped(ctx context.Context, store backup.Store, place, owner string) error {
	end := waits.Begin(ctx, "the store to show whether its owner is still running")
	defer end()

	err := backupagent.ConfirmStopped(ctx, store, owner)
	if running, ok := errors.AsType[*backupagent.OtherClusterError](err); ok {
		return &cmderr.RefusedError{Code: otherCluster, Detail: running.Error(), Try: ownerAdvice(place)}
	}
	return err
}

// ownerAdvice returns the commands that help an operator to decide which cluster should have the store at place.
func ownerAdvice(place string) []string {
	return []string{"tidalctl backup list " + words.Quote(place), "tidalctl status"}
}

// claimForCopy checks that a copy of b does not take the store to away from another cluster, and returns the copy's
// Saver.Supersedes. place names that store.
func (o *backupOptions) claimForCopy(ctx context.Context, to, from backup.Store, place string, b backup.Backup) (time.Time, error) {
	target, err := backup.Scan(ctx, to)
	if err != nil {
		return b.Supersedes, nil // The next step reports an unreadable store.
	}
	owner, isOwned := target.Owner()
	if !isOwned || owner.ClusterID == b.ClusterID {
		return b.Supersedes, nil
	}

	if slices.Contains(o.Override, otherCluster) {
		return target.Takeover(b.Snapshot), confirmStopped(ctx, to, place, owner.ClusterID)
	}
	if next, _ := target.With(b).Owner(); next.ClusterID == owner.ClusterID {
		return b.Supersedes, nil
	}

	// An off-site copy follows its source when a restored cluster has taken that over.
	source, err := backup.Scan(ctx, from)
	if err != nil {
		return time.Time{}, err
	}
	if slices.ContainsFunc(source.All(), func(other backup.Backup) bool { return other.ClusterID == owner.ClusterID }) {
		return b.Supersedes, nil
	}

	return time.Time{}, &cmderr.RefusedError{
		Code: otherCluster, Try: []string{"tidalctl backup list " + words.Quote(place)},
		Detail: fmt.Sprintf("%s belongs to cluster %s, but this backup is from cluster %s and would become its newest; choose another store, or pass --override=%s",
			place, owner.ClusterID, b.ClusterID, otherCluster),
	}
}
