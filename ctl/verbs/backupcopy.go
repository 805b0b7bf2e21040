package verbs

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/daemon/backup"
)

func newBackupCopyCmd(f *ctl.Factory) *cobra.Command {
	o := &backupOptions{f: f}
	return withPreview(f, o.Keys.addIdentity(o.Keys.addRecipients(&cobra.Command{
		Use:   "copy STORE[@ID] STORE",
		Short: "Copy a backup to another store",
		Long: `Copy a backup, the newest if no id is given, from a directory or a bucket to another.

Members are restored from a directory: copy a backup from a bucket to it first.`,
		Example:     "  tidalctl backup copy s3://backups/orders@7c1f20aa /restore",
		Annotations: ctl.ImpactRead.Annotation(),
		Args:        cobra.ExactArgs(2),
		RunE:        o.run("the backup was not copied", runBackupCopy),
	})), o.previewCopy)
}

func runBackupCopy(ctx context.Context, o *backupOptions) (output.Document, error) {
	place, id := backup.Split(o.Store)
	from, err := o.Keys.openSource(o.f, place)
	if err != nil {
		return output.Document{}, err
	}
	to, err := o.Keys.openCopy(ctx, o.f, from, o.ID)
	if err != nil {
		return output.Document{}, err
	}
	start := time.Now()
	b, err := backup.Find(ctx, from, id)
	if err != nil {
		return output.Document{}, err
	}
	var done int64
	saved, err := o.saver(to, &done).Save(ctx, b.Snapshot, backup.Stored(from), b.TakenAt)
	if err != nil {
		return output.Document{}, err
	}
	return backupDocument(saved, time.Since(start)), nil
}
