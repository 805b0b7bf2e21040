package verbs

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/daemon/backup"
)

// backupNames returns the short ids of the backups in a store.
func backupNames(place string) Names {
	return func(ctx context.Context) []Offer {
		store, err := openStore(place)
		if err != nil {
			return nil
		}
		all, _ := backup.List(ctx, store) // what can be read is offered
		return offersOf(all, func(b backup.Backup) (string, string) {
			return b.Short(), "taken " + b.TakenAt.UTC().Format("2006-01-02 15:04Z")
		})
	}
}

// completeStore offers the store of the context while it fits what was typed, and otherwise files.
func completeStore(f *Factory) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if store := f.Backups(); Offerable(store) && strings.HasPrefix(store, typed) {
			return fixed(store).Suggest(cmd, "")
		}
		return Files(cmd, args, typed)
	}
}

// completeBackup completes STORE or STORE@ID.
func completeBackup(f *Factory) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if at := strings.LastIndex(typed, "@"); at > 0 {
			return backupNames(typed[:at]).Suggest(cmd, typed[:at+1])
		}
		return completeStore(f)(cmd, args, typed)
	}
}
