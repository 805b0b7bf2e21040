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
	"github.com/tidaldb/tidal/daemon/copies"
	"github.com/tidaldb/tidal/daemon/restore"
)

func newRestoreShard() *cobra.Command {
	var o daemon.ShardRestore
	cmd := &cobra.Command{
		Use:   "restore-shard NUMBER STORE",
		Short: "Make a shard without copies again, from a backup store and the log",
		Long: `Make a shard that has lost all its copies again, with every acknowledged write. Run it on the machine of
any voter, as its user, while the member is running. STORE is a directory; copy from a bucket first.

It takes the shard from the newest backup, applies the log that "tidalctl backup follow" has stored, and
hands the copy to the member. That adds what the logs of the cluster have, and other members fetch the
shard from it. The disk needs room for the shard and the replicated state of the backup.

Exit code 0: the member has the copy. 6: refused, because a copy of the shard responds, the store is of
another cluster or history, or it ends before the logs begin. 12: a file of the store is damaged.`,
		Example: `  sudo -u tidal tidald restore-shard 5 /backups/orders --data-dir /var/lib/tidal --dry-run
  sudo -u tidal tidald restore-shard 5 /backups/orders --data-dir /var/lib/tidal`,
		Args: func(cmd *cobra.Command, args []string) error { return usage(cobra.ExactArgs(2)(cmd, args)) },
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			o.Shard, err = strconv.Atoi(args[0])
			if err != nil || o.Shard < 1 {
				return usage(fmt.Errorf("%q is not the number of a shard; see tidalctl shards", args[0]))
			}
			if _, err := os.Stat(place.Here("").Resolve(args[1])); errors.Is(err, fs.ErrNotExist) && !strings.Contains(args[1], "://") {
				return usage(fmt.Errorf("there is no directory %q; expected a store, without a target after @", args[1]))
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
				o.Say(fmt.Sprintf("The member has the copy of shard %d, and brings it up to date. To watch: tidalctl shards", o.Shard))
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&o.DataDir, "data-dir", "", "the data directory of the member (TIDAL_DATA_DIR; default tidal-data)")
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "make and check the copy, and then delete it")
	cmd.Flags().BoolP("yes", "y", false, "accepted for scripts; the command asks nothing, because it gives up no writes")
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
