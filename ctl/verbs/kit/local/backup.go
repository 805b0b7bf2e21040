package local

import (
	"context"
	"os"
	"time"

	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// RestoreWithin is the default startup timeout for a member that restores a backup.
const RestoreWithin = 2 * time.Hour

// Backup specifies the data that a Cluster restores.
type Backup struct {
	// Store is a directory or a bucket. If it is encrypted, it must have been opened with an identity.
	Store backup.Store
	Plan  archive.Plan
	// Target must be pinned, so that it refers to the same data even as the store grows.
	Target archive.Target
	// ErasedBy, if not empty, has the ids of the only clusters whose later user deletions apply.
	ErasedBy []string

	// Within is the startup timeout, not counting the download. Zero means RestoreWithin.
	Within time.Duration
	// Downloading, if not nil, receives download progress for the full backup and then for the log. It is not
	// called if the member can read the store directly.
	Downloading func(backup.Progress)
}

// plainDir returns an unencrypted directory that a member can restore from. If the store is not one already, or has
// deletions that must not apply, plainDir creates spare and copies the data there.
func (b Backup) plainDir(ctx context.Context, spare string, env func(string) string) (backup.Dir, error) {
	scope := archive.Scope{History: b.Plan.Backup.History, Upto: b.Plan.Includes(b.Target), Clusters: b.ErasedBy}

	// The member would refuse too, but its error would be cut short.
	stored, err := archive.ReadErasures(ctx, b.Store, scope, nil)
	if err != nil {
		return backup.Dir{}, err
	}
	if err := staging.CheckErasures(stored.Unread); err != nil {
		return backup.Dir{}, err
	}

	if dir, ok := staging.PlainDir(ctx, b.Store); ok {
		if excludes, err := scope.Excludes(ctx, dir); err != nil || !excludes {
			return dir, err
		}
	}

	dir := backup.Dir{Path: spare}
	if err := os.Mkdir(spare, 0o700); err != nil {
		return dir, err
	}
	progress := b.Downloading
	if progress == nil {
		progress = func(backup.Progress) {}
	}
	if _, err := backup.Copy(ctx, dir, b.Store, b.Plan.Backup, progress); err != nil {
		return dir, err
	}
	_, err = archive.CopyLog(ctx, dir, b.Store, b.Plan, b.Target, func(string) {}, progress)
	if err != nil {
		return dir, err
	}

	// Only the replay shows whether later data replaces a corrupt erasure file, which the member will not see.
	unread, err := archive.CopyErasures(ctx, dir, b.Store, scope, Replay(env, b.Store))
	if err != nil {
		return dir, err
	}
	return dir, staging.CheckErasures(unread)
}
