package daemon

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/cluster/bootstrap"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// restoreScratchDir, in the data directory, holds the temporary states in which a restore looks for deleted users.
	restoreScratchDir = "restore.tmp"
	maxTargetBytes    = 1 << 10
)

// RestoreError ends a member whose backup cannot be read.
type RestoreError struct {
	Place    string
	IsStaged bool // Place is in the data directory, and does not come from a setting
	Err      error
}

func (e *RestoreError) Error() string {
	if e.IsStaged {
		return fmt.Sprintf("restore from %s: %v", e.Place, e.Err)
	}
	return fmt.Sprintf("restore from %s (--restore, TIDAL_RESTORE): %v", e.Place, e.Err)
}

// Unwrap returns the cause.
func (e *RestoreError) Unwrap() error { return e.Err }

// restoreOptions connects the member to its backup, if any, and to the old data on this host.
func (d *Daemon) restoreOptions() bootstrap.RestoreOptions {
	c := d.opts.Config
	switch {
	case c.Restore == "":
	case c.Join.NonVoter:
		d.log.Info("--restore is ignored because a non-voter gets its data from the voters", "backup", c.Restore)
	case len(d.dir.Member().Groups) > 0:
		d.log.Warn("--restore is ignored because the data directory has data; remove the flag, or to restore, start every member with an empty directory",
			"backup", c.Restore, "data_dir", c.DataDir)
	}

	return bootstrap.RestoreOptions{
		Requested:   c.Restore != "",
		IsStaged:    func() bool { return d.hasInDataDir(api.StagedBackupDir) },
		Open:        d.openBackup,
		ReadOldData: func() []restore.OldData { return restore.ReadOldData(d.findAsides(), d.restoreScratch("old")) },
		OnRestored:  func(origin api.BackupRecord) { d.backups.Restored(origin) },
		CleanUp:     d.cleanUpRestore,
	}
}

func (d *Daemon) inDataDir(names ...string) string {
	return d.opts.FS.PathJoin(append([]string{d.opts.Config.DataDir}, names...)...)
}

func (d *Daemon) hasInDataDir(name string) bool {
	_, err := d.opts.FS.Stat(d.inDataDir(name))
	return err == nil
}

func (d *Daemon) restoreScratch(name string) state.Options {
	return state.Options{FS: d.opts.FS, Dir: d.inDataDir(restoreScratchDir, name), Logger: d.log}
}

// openBackup implements bootstrap.RestoreOptions.Open. A staged backup takes precedence over --restore.
func (d *Daemon) openBackup(ctx context.Context, oldData func() (map[string][]restore.OldData, error)) (*restore.Backup, error) {
	place := d.opts.Config.Restore
	open := restore.Open
	isStaged := d.hasInDataDir(api.StagedBackupDir)
	if isStaged {
		place = d.inDataDir(api.StagedBackupDir)
		open = d.openStaged
	}

	scratch := d.restoreScratch("backup")
	b, err := open(ctx, place)
	if err == nil {
		err = b.ReadErasures(ctx, scratch)
	}
	if err != nil {
		return nil, &RestoreError{Place: place, IsStaged: isStaged, Err: err}
	}

	byMember, err := oldData()
	if err != nil {
		return nil, err
	}
	for _, member := range slices.Sorted(maps.Keys(byMember)) {
		b.AddOldData(ctx, member, byMember[member], scratch)
	}

	if len(b.MissingShards) > 0 {
		d.log.Warn("the backup is PARTIAL: the shards that it lacks begin EMPTY, and their items must be written again", "backup", place, "missing_shards", b.MissingShards)
	}
	b.Announce(d.log)
	return b, nil
}

// openStaged opens the store in dir at the target that its api.StagedTargetFile names.
func (d *Daemon) openStaged(ctx context.Context, dir string) (*restore.Backup, error) {
	text, err := durable.ReadFile(d.opts.FS, d.opts.FS.PathJoin(dir, api.StagedTargetFile), maxTargetBytes)
	if err != nil {
		return nil, fmt.Errorf("read the target: %w", err)
	}

	// The real path is left out, because it may contain an @.
	_, target, err := archive.Split(api.StagedBackupDir + "@" + strings.TrimSpace(string(text)))
	if err != nil {
		return nil, err
	}
	return restore.OpenIn(ctx, backup.Dir{Path: dir}, target)
}

// cleanUpRestore removes the staged backup and the scratch directory, which a member that has data no longer needs.
func (d *Daemon) cleanUpRestore() {
	var err error
	for _, name := range []string{api.StagedBackupDir, restoreScratchDir} {
		if d.hasInDataDir(name) {
			err = errors.Join(err, d.opts.FS.RemoveAll(d.inDataDir(name)))
		}
	}
	if err != nil {
		d.log.Warn("the files of a restore were not removed; the next start tries again", "err", err)
	}
}
