package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/daemon"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/place"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
)

func newRestoreShard() *cobra.Command {
	var o daemon.ShardRestore
	cmd := &cobra.Command{
		Use:   "restore-shard NUMBER STORE",
		Short: "Rebuild a lost shard from a backup store and the log",
		Long: `Rebuild a shard that has lost all its replicas, without losing any acknowledged write. Run this command on any
voter's host while the member is running, as the user that tidald runs as. STORE must be a directory, so if your
backups are in a bucket, download them first.

The command restores the shard from the newest backup, replays the log archived by "tidalctl backup follow", and
passes the result to the member. The member applies the remaining writes from the cluster's logs, and the other
members then fetch the shard from it. You need enough disk space for the shard and the backup's replicated state.

The exit code is 0 once the member has the shard, and 12 if a file in the store is corrupt. It is 6 if the restore
is refused: a replica of the shard still responds, the store belongs to another cluster, every backup has writes that
a recovery lost, or there is a gap between the store and the cluster's logs.`,
		Example: `  sudo -u tidal tidald restore-shard 5 /backups/orders --data-dir /var/lib/tidal --dry-run
  sudo -u tidal tidald restore-shard 5 /backups/orders --data-dir /var/lib/tidal`,
		Args: func(cmd *cobra.Command, args []string) error { return usage(cobra.ExactArgs(2)(cmd, args)) },
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			o.Shard, err = strconv.Atoi(args[0])
			if err != nil || o.Shard < 1 {
				return usage(fmt.Errorf("%q is not a shard number; see tidalctl shards", args[0]))
			}
			if _, err := os.Stat(place.Here("").Resolve(args[1])); errors.Is(err, fs.ErrNotExist) && !strings.Contains(args[1], "://") {
				return usage(fmt.Errorf("there is no directory %q; expected a backup store, without an @ suffix", args[1]))
			}
			o.DataDir = cmp.Or(o.DataDir, os.Getenv("TIDAL_DATA_DIR"), "tidal-data")
			o.Say = func(s string) { _, _ = fmt.Fprintln(cmd.OutOrStdout(), s) }
			o.From, err = backup.Open(args[1])
			if err == nil {
				err = daemon.RestoreShard(cmd.Context(), o)
			}
			switch {
			case err != nil:
				return &exitError{restoreShardExit(err), fmt.Errorf("restore shard %d: %w", o.Shard, err)}
			case o.DryRun:
				o.Say(fmt.Sprintf("Dry run: shard %d can be restored with all its writes. Nothing was changed.", o.Shard))
			default:
				o.Say(fmt.Sprintf("The member now has shard %d and is bringing it up to date. To watch: tidalctl shards", o.Shard))
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&o.DataDir, "data-dir", "", "the member's data directory (TIDAL_DATA_DIR; default tidal-data)")
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "rebuild and verify the shard, then discard the result")
	cmd.Flags().BoolP("yes", "y", false, "accepted for use in scripts; this command never prompts, because it discards no writes")
	return cmd
}

func restoreShardExit(err error) int {
	_, refused := errors.AsType[*copies.RefusedError](err)
	_, unfit := errors.AsType[*restore.UnfitError](err)
	_, damaged := errors.AsType[*backup.DamagedError](err)
	switch {
	case refused, unfit:
		return exitRefused
	case damaged:
		return exitDiffers
	}
	return exitFailed
}
