package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// deskPatience is how long RestoreShard waits for the running member, which polls for request files every
// second.
const deskPatience = time.Minute

// ShardRestore holds the options for RestoreShard.
type ShardRestore struct {
	Shard   int // shard number, starting at 1
	From    backup.Store
	DataDir string // a running voter's data directory
	// DryRun rebuilds and verifies the shard, then discards the result.
	DryRun bool
	// Say is called with a progress message at each step.
	Say func(string)
}

// RestoreShard rebuilds a shard that has lost all its replicas from a backup and its archived log, and passes
// the result to a running member. The member then replays the rest from the cluster's logs, so that no
// acknowledged write is lost. RestoreShard does not wait for that replay.
//
// It returns a *copies.RefusedError if the restore is not allowed, a *restore.UnfitError if the store cannot
// provide the shard, and a *backup.DamagedError if the store is corrupt.
func RestoreShard(ctx context.Context, o ShardRestore) (err error) {
	fs := vfs.Default
	desk := copies.Desk{FS: fs, Dir: datadir.ShardsDirOf(fs, o.DataDir), Shard: o.Shard}
	if err := ownedByCaller(desk.Dir); err != nil {
		return err
	}
	lock, err := fs.Lock(desk.WorkDir() + ".lock")
	if err != nil {
		return fmt.Errorf("another command may be restoring shard %d here: %w", o.Shard, err)
	}
	defer closing.Into(&err, lock)

	asking, cancel := context.WithTimeoutCause(ctx, deskPatience, fmt.Errorf("the member in %s has not replied for %s; it must be running, with this version", o.DataDir, deskPatience))
	defer cancel()
	loss, err := desk.Ask(asking)
	if err != nil {
		return err
	}
	lost, err := restore.OpenLostShard(ctx, o.From, loss)
	if err != nil {
		return err
	}
	b, last := lost.Plan.Backup, lost.Plan.Range.LastIndex
	o.Say(fmt.Sprintf("Backup %s ends at index %d, the store's log continues to index %d, and the members have the rest.", b.Short(), b.Index, last))

	if err := fs.RemoveAll(desk.WorkDir()); err != nil {
		return fmt.Errorf("remove what an earlier attempt left: %w", err)
	}
	if err := fs.MkdirAll(desk.WorkDir(), 0o700); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, fs.RemoveAll(desk.WorkDir())) }()
	to := state.Options{FS: fs, Dir: fs.PathJoin(desk.WorkDir(), "copy"), Logger: slog.New(slog.DiscardHandler), Bulky: entity.BulkyTables()}
	said := time.Now()
	err = lost.Create(ctx, to, fs.PathJoin(desk.WorkDir(), "state"), func(index uint64) {
		if time.Since(said) >= 2*time.Second {
			said = time.Now()
			o.Say(fmt.Sprintf("At index %d of %d.", index, last))
		}
	})
	if err != nil || o.DryRun {
		return err
	}
	handing, cancel := context.WithTimeoutCause(ctx, deskPatience, fmt.Errorf(
		"the member has not accepted the restored shard after %s; it will once a leader running this version assigns it the shard; see tidalctl shards", deskPatience))
	defer cancel()
	return desk.HandOver(handing, to.Dir)
}

// ownedByCaller returns an error if another user owns dir, because a member running as that user could not
// open the files that this process creates.
func ownedByCaller(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return fmt.Errorf("this is not the data directory of a member with shards: %w", err)
	}
	if s, ok := info.Sys().(*syscall.Stat_t); ok && int(s.Uid) != os.Geteuid() {
		return &copies.RefusedError{Reason: fmt.Sprintf("%s belongs to user %d, but you are user %d; run the command as the user that tidald runs as", dir, s.Uid, os.Geteuid())}
	}
	return nil
}
