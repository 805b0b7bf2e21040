package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/daemon"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/datadir"
)

func newAdopt() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "adopt",
		Short: "Accept a data directory that was moved to another file system",
		Long: `Accept a data directory that was moved to another file system. Until you do, tidald treats the directory as a
copy and refuses to start, because two members with the same identity could both vote.

By running this command you confirm that the member was stopped before the directory was copied, and that
the original will never be started again. Run it as the user that tidald runs as. The other members still reject a
copy that lacks data the member has acknowledged, and they still reject two processes with the same identity.

The exit code is 0 if the directory can now be used, 5 if it never belonged to a member, and 6 if it is in use,
corrupt, incomplete or owned by another user.`,
		Example: `  sudo -u tidal tidald adopt --data-dir /mnt/large/tidal`,
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			dir = cmp.Or(dir, os.Getenv("TIDAL_DATA_DIR"), "tidal-data")
			if err := daemon.Adopt(vfs.Default, dir); err != nil {
				return &exitError{adoptExit(err), fmt.Errorf("adopt %s: %w", dir, err)}
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s is now the member's data directory. Start tidald with it, and never use the original again.\n", dir)
			return err
		},
	}
	cmd.Flags().StringVar(&dir, "data-dir", "", "new location of the data directory (TIDAL_DATA_DIR; default tidal-data)")
	cmd.Flags().BoolP("yes", "y", false, "accepted for use in scripts; this command never prompts")
	return cmd
}

func adoptExit(err error) int {
	_, otherUser := errors.AsType[*copies.RefusedError](err)
	switch {
	case otherUser, datadir.Code(err) != "":
		return exitRefused
	case errors.Is(err, os.ErrNotExist):
		return exitNotFound
	}
	return exitFailed
}
