package main

import (
	"log/slog"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/state"
)

// newErasures returns the command with which tidalctl, which has no storage engine, finds the deleted users in a backup.
func newErasures() *cobra.Command {
	return &cobra.Command{
		Use:    "erasures STORE@TARGET NEW-DIRECTORY",
		Short:  "Write the user tombstones in a backup to standard output",
		Hidden: true,
		Args:   func(cmd *cobra.Command, args []string) error { return usage(cobra.ExactArgs(2)(cmd, args)) },
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, target, err := archive.Split(args[0])
			if err != nil {
				return usage(err)
			}

			// The directory is removed afterwards, so it must not be one that exists.
			if err := os.Mkdir(args[1], 0o700); err != nil {
				return err
			}

			scratch := state.Options{FS: vfs.Default, Dir: args[1], Logger: slog.New(slog.DiscardHandler)}
			users, err := restore.Tombstones(cmd.Context(), backup.Dir{Path: dir}, target, scratch)
			if archive.IsUnusable(err) {
				return &exitError{exitDiffers, err}
			}
			if err != nil {
				return err
			}

			_, err = cmd.OutOrStdout().Write(users.Encode())
			return err
		},
	}
}
