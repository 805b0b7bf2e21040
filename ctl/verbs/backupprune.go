package verbs

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/tui/words"
)

func newBackupPruneCmd(f *ctl.Factory) *cobra.Command {
	o := &backupOptions{f: f}
	cmd := &cobra.Command{
		Use:   "prune STORE --keep N",
		Short: "Remove all backups but the newest N",
		Long: `Remove all backups but the newest N, and the files that only they contain.

A backup that lacks files does not count as one of the N. Files that a running save or
copy needs stay, and so do those that are younger than a day and those of other programs.`,
		Example:     "  tidalctl backup prune /backups/orders --keep 14 --dry-run",
		Annotations: ctl.ImpactDestroy.Annotation(),
		Args:        cobra.ExactArgs(1),
		RunE:        o.run("no backup was removed", runBackupPrune),
	}
	cmd.Flags().IntVar(&o.Keep, "keep", 0, "how many backups to `keep`, at least 1")
	cmd.Flags().BoolVar(&o.Yes, "yes", false, "do not ask")
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "show what would be removed")
	return cmd
}

// prunedBackups is what backup prune prints.
type prunedBackups struct {
	DryRun  bool            `json:"dry_run"`
	Removed []backup.Backup `json:"removed"`
	Files   int             `json:"files"`
	Bytes   int64           `json:"bytes"`
	Checks  []api.Check     `json:"checks,omitempty"` // of a dry run
}

func runBackupPrune(ctx context.Context, o *backupOptions) (output.Document, error) {
	if o.Keep < 1 {
		return output.Document{}, badArgument(fmt.Sprintf("--keep is %d; expected the number of backups to keep, at least 1", o.Keep), "tidalctl backup prune "+words.Quote(o.Store)+" --keep 14 --dry-run")
	}
	store, c, err := o.scan(ctx)
	if err != nil {
		return output.Document{}, err
	}
	o.noteDamage(c)
	all := c.Backups
	if old := len(all) - min(o.Keep, len(all)); old > 0 && !o.DryRun {
		question := fmt.Sprintf("Remove %s of %d?", count(old, "backup"), len(all))
		if err := o.f.Confirm(ctx, o.Yes, question, ctl.Lines("They cannot be restored after that.")); err != nil {
			return output.Document{}, err
		}
	}
	p, err := backup.Prune(ctx, store, o.Keep, time.Now(), o.DryRun)
	if err != nil {
		return output.Document{}, ctl.Failed("not everything was removed; run the command again", err)
	}
	out := prunedBackups{DryRun: o.DryRun, Removed: append([]backup.Backup{}, p.Backups...), Files: p.Files, Bytes: p.Bytes}
	out.Checks = withEffect(nil, o.DryRun, "%s of %d would be removed permanently, which frees %s", count(len(p.Backups), "backup"), len(all), words.Bytes(p.Bytes))
	return prunedDocument(out), nil
}

func prunedDocument(p prunedBackups) output.Document {
	return output.Document{Kind: "backup-prune", Value: p, View: func(bool) output.View {
		verb := "removed"
		if p.DryRun {
			verb = "would be removed"
		}
		return output.View{Headline: fmt.Sprintf("%s and %s of %s %s", count(len(p.Removed), "backup"), count(p.Files, "file"), words.Bytes(p.Bytes), verb)}
	}}
}
