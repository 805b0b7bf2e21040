package stores

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/backup"
)

// BackupNames returns the short ids of the backups in a store.
func BackupNames(place string) kit.Names {
	return func(ctx context.Context) []kit.Offer {
		store, err := Open(place)
		if err != nil {
			return nil
		}
		all, _ := backup.List(ctx, store) // Offer whatever could be read.
		return kit.Offers(all, func(b backup.Backup) (string, string) {
			return b.Short(), "taken " + b.TakenAt.UTC().Format("2006-01-02 15:04Z")
		})
	}
}

// CompleteStore offers the context's backup store if it matches what was typed so far, and file names
// otherwise.
func CompleteStore(f *kit.Factory) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if store := f.Selection().Backups(); kit.Offerable(store) && strings.HasPrefix(store, typed) {
			return kit.Fixed(store).Suggest(cmd, "")
		}
		return kit.Files(cmd, args, typed)
	}
}

// CompleteBackup completes STORE or STORE@ID.
func CompleteBackup(f *kit.Factory) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if at := strings.LastIndex(typed, "@"); at > 0 {
			return BackupNames(typed[:at]).Suggest(cmd, typed[:at+1])
		}
		return CompleteStore(f)(cmd, args, typed)
	}
}
