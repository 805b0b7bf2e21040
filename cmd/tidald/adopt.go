package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/daemon"
	"github.com/tidaldb/tidal/daemon/copies"
	"github.com/tidaldb/tidal/daemon/datadir"
)

func newAdopt() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "adopt",
		Short: "Accept a data directory that was moved, and whose original is gone",
		Long: `Accept a data directory that was moved to another file system. tidald refuses such a directory as a copy,
because two members with one identity could both vote.

By running this command you state that the member was stopped before the directory was copied, and that
the original will never be started again. Run it as the user of the member. Other members still refuse a
copy that is older than what the member has acknowledged, and two processes with one identity.

Exit code 0: the directory opens. 5: it never had a member. 6: refused, because it is in use, damaged or
incomplete, or belongs to another user.`,
		Example: `  sudo -u tidal tidald adopt --data-dir /mnt/large/tidal`,
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			dir = cmp.Or(dir, os.Getenv("TIDAL_DATA_DIR"), "tidal-data")
			if err := daemon.Adopt(vfs.Default, dir); err != nil {
				return &exitError{adoptExit(err), fmt.Errorf("adopt %s: %w", dir, err)}
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s is now the data directory of its member. Start tidald with it, and never with the original.\n", dir)
			return err
		},
	}
	cmd.Flags().StringVar(&dir, "data-dir", "", "the directory at its new place (TIDAL_DATA_DIR; default tidal-data)")
	cmd.Flags().BoolP("yes", "y", false, "accepted for scripts; the command asks nothing")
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
