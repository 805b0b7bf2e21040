package backup

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/verbs/kit/local"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/backup/archive/follow"
)

// saveErasures adds the cluster's user tombstones to a store that has just received the backup b. The backup has them
// too, so a failure only makes a later restore slower, and is no reason to fail the save.
func (o *backupOptions) saveErasures(ctx context.Context, c *client.Client, store backup.Store, b backup.Backup) {
	found, err := c.Erasures(ctx, time.Time{})
	if err == nil && found.History == b.History {
		err = follow.SaveErasures(ctx, store, found)
	}
	if err != nil && !errors.Is(err, errors.ErrUnsupported) {
		o.note("the list of deleted users was not saved, so a restore of earlier data will read it from this backup: " + err.Error())
	}
}

// checkErasuresReadable refuses a copy of an earlier target that would bring users back, because their deletion may be
// only in later data that cannot be decrypted.
func (o *backupOptions) checkErasuresReadable(ctx context.Context, from backup.Store, p archive.Plan, t archive.Target) error {
	if t.Latest || slices.Contains(o.Override, staging.UnreadDeletions) || stores.CanRead(ctx, from) {
		return nil
	}

	hidden, err := archive.HidesErasures(ctx, from, p.Backup, p.Includes(t))
	if err != nil {
		return err
	}
	damaged, err := archive.VerifyErasures(ctx, from)
	if err != nil || !hidden && len(damaged) == 0 {
		return err
	}

	return &cmderr.RefusedError{
		Code: staging.UnreadDeletions,
		Detail: "the store's list of deleted users is incomplete or corrupt, so a restore from this copy could bring them back; " +
			"pass --identity to find them in the later data",
	}
}

// copyErasures gives a copy of the target t the deletions that a restore from the original store would repeat.
func (o *backupOptions) copyErasures(ctx context.Context, to, from backup.Store, p archive.Plan, t archive.Target) error {
	var replay archive.Replay
	if stores.CanRead(ctx, from) {
		replay = local.Replay(o.f.Env, from)
	}

	unread, err := archive.CopyErasures(ctx, to, from, archive.Scope{History: p.Backup.History, Upto: p.Includes(t)}, replay)
	if err != nil {
		return err
	}

	// The copy will not have the corrupt file, so a restore from it could not notice the loss. Without a replay,
	// checkErasuresReadable has decided already.
	mustBeComplete := replay != nil && !slices.Contains(o.Override, staging.UnreadDeletions)
	if err := staging.CheckErasures(unread); err != nil && mustBeComplete {
		return err
	}

	for _, err := range unread {
		o.f.Caution("erasures_unread", archive.ComeBack(err))
	}
	return nil
}

// erasingClusters returns the clusters whose deletions apply when a collection from source is restored into destination,
// or nil for all of them. A destination that has used the store already has the deletions of its predecessors, so any
// other cluster in the store is a clone.
func erasingClusters(catalog backup.Catalog, source, destination string) []string {
	if hasBackupOf(catalog, destination) {
		return []string{source, destination}
	}
	return nil
}
