package onhost

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/tidaldb/tidal/ctl/base/filelock"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
)

// resumeLock, in the member's configuration directory, keeps the host and the operator from both saving the new
// cluster's first backup.
const resumeLock = ".restore.lock"

// ErrNotReady is returned by the step Conclude until the member has restored the backup.
var ErrNotReady = errors.New("the member has not restored the backup yet")

// conclude carries out this host's remaining steps, so that they do not depend on the operator's connection. It
// succeeds if nothing is left to do. The record stays at Restored, because only the operator's run can update
// the shared settings.
func (h Host) conclude(ctx context.Context, request restoration.Request) error {
	record, err := h.load()
	if err != nil || record.Plan.ID != request.Plan.ID {
		return err
	}

	if record.Phase < restoration.Restored {
		status := h.Service.Status(ctx)
		if !record.Plan.IsRestoredIn(status) {
			return ErrNotReady
		}

		request.ClusterID = status.ClusterID
		if _, err := h.doLocked(ctx, restoration.Tidy, request); err != nil {
			return err
		}
	}
	return h.resumeBackups(ctx, request.Plan)
}

func (h Host) finish(ctx context.Context, request restoration.Request) error {
	if err := h.resumeBackups(ctx, request.Plan); err != nil {
		return fmt.Errorf("backups have not resumed: %w", err)
	}

	_, err := h.doLocked(ctx, restoration.Finish, request)
	return err
}

// resumeBackups saves the first backup and starts the units that plan has stopped, unless that is already done.
func (h Host) resumeBackups(ctx context.Context, plan restoration.Plan) error {
	lock, err := awaitLock(ctx, filelock.New(filepath.Join(h.Dir, resumeLock)))
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }() // Nothing was written to it.

	record, err := h.load()
	if err != nil || record.Plan.ID != plan.ID || len(record.UnitsToResume()) == 0 {
		return err
	}

	// The backup may take an hour, so it does not hold the record's lock.
	if err := h.Backups.Save(ctx, record.BackupUnits); err != nil {
		return err
	}
	return h.withRecord(ctx, func(record restoration.Record) error {
		if record.Plan.ID != plan.ID {
			return errOvertaken
		}
		if err := h.Backups.Resume(ctx, record.BackupUnits); err != nil {
			return err
		}

		record.Resumed = true
		return h.store(record)
	})
}

// withdraw stops a member that has not joined any cluster.
func (h Host) withdraw(ctx context.Context) error {
	if bundle.HasData(h.Disk.DataDir) {
		return errors.New(h.Disk.DataDir + " has data, so the member may have joined")
	}
	return h.Service.Stop(ctx)
}
