package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

const notCopied = "the backup was not copied"

func newBackupCopyCmd(f *kit.Factory) *cobra.Command {
	o := &backupOptions{f: f}
	cmd := &cobra.Command{
		Use:   "copy STORE[@ID|MOMENT] STORE",
		Short: "Copy a backup to another store",
		Long: `Copy a backup from one directory or bucket to another. STORE alone means STORE@latest: the
newest full backup and all of the log after it. Files that the destination already has are
verified, but not copied again.

If the @ is followed by a timestamp with a time zone or index=N, the command copies a full
backup and the part of the log needed to restore to that point. With a backup's id, it copies
no log. It always copies the store's list of deleted users, so that a restore from the copy
erases them too.

"tidald serve --restore" reads only directories, so copy a backup out of its bucket for that.

The copy is refused if the destination belongs to another cluster, unless the source is the
store that it has been mirroring.`,
		Example:           "  tidalctl backup copy s3://backups/orders@7c1f20aa /restore",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ExactArgs(2),
		ValidArgsFunction: stores.CompleteBackup(f),
		RunE:              o.run(notCopied, runBackupCopy),
	}
	cmd.Flags().BoolVar(&o.Yes, "yes", false, "if several histories have the index, use the newest without asking")
	kit.OverrideFlag(cmd, &o.Override, otherCluster, staging.UnreadDeletions)
	return f.WithPreview(o.Keys.AddIdentity(o.Keys.AddRecipients(cmd)), o.previewCopy)
}

func runBackupCopy(ctx context.Context, o *backupOptions) (output.Document, error) {
	place, t, err := splitTarget(o.Store)
	if err != nil {
		return output.Document{}, err
	}
	from, err := o.Keys.OpenSource(o.f, place)
	if err != nil {
		return output.Document{}, err
	}
	to, err := o.Keys.OpenCopy(ctx, o.f, from, o.ID)
	if err != nil {
		return output.Document{}, err
	}
	start := time.Now()
	p, t, err := o.planRestore(ctx, from, place, t, true)
	if err != nil {
		return output.Document{}, err
	}
	if err := o.confirmHistory(ctx); err != nil {
		return output.Document{}, err
	}
	if err := o.checkErasuresReadable(ctx, from, p, t); err != nil {
		return output.Document{}, err
	}
	o.supersedes, err = o.claimForCopy(ctx, to, from, o.ID, p.Backup)
	if err != nil {
		return output.Document{}, err
	}

	var copied output.Document
	err = staging.CopyAroundDamage(ctx, from, p, t, o.f.Note, func(p archive.Plan) (err error) {
		copied, err = o.copyPlan(ctx, to, from, p, t, start)
		return err
	})
	return copied, err
}

// copyPlan copies the backup and the log of p. start is when the command began.
func (o *backupOptions) copyPlan(ctx context.Context, to, from backup.Store, p archive.Plan, t archive.Target, start time.Time) (output.Document, error) {
	// The deletions and policies go first, so that an interrupted copy never has a backup without them.
	if err := o.copyErasures(ctx, to, from, p, t); err != nil {
		return output.Document{}, ctl.Failed(notCopied, err)
	}
	if err := backup.CopyPolicies(ctx, to, from, o.f.Note); err != nil {
		return output.Document{}, ctl.Failed(notCopied, err)
	}

	var done int64
	saver := o.saver(to, &done)
	saver.Supersedes = o.supersedes
	saved, err := saver.Save(ctx, p.Backup.Snapshot, backup.Stored(from), p.Backup.TakenAt)
	if err != nil {
		return output.Document{}, unsaved(notCopied, err, saver)
	}
	log, err := archive.CopyLog(ctx, to, from, p, t, saver.Waiting, saver.Progress)
	if err != nil {
		return output.Document{}, kit.Halfway("the full backup was copied, but not all of its log", err,
			fmt.Sprintf("the store has the full backup %s and %s of its log; run the same command to resume", saved.Short(), words.Bytes(log.NewBytes)))
	}
	saved.CheckedBytes, saved.Repaired = saved.CheckedBytes+log.CheckedBytes, append(saved.Repaired, log.Repaired...)
	d := backupDocument(saved, time.Since(start))
	if view := d.View; len(log.Segments) > 0 {
		d.View = func(wide bool) output.View {
			v := view(wide)
			v.Notes = append(v.Notes, fmt.Sprintf("with %s (%s): %s", words.Plural(len(log.Segments), "log segment"), words.Bytes(log.LogBytes()), log.Range))
			return v
		}
	}
	return d, nil
}

func (o *backupOptions) previewCopy(ctx context.Context, args []string) ([]api.Check, error) {
	place, t, err := splitTarget(args[0])
	if err != nil {
		return nil, err
	}
	from, err := o.Keys.OpenSource(o.f, place)
	if err != nil {
		return nil, err
	}
	to, err := o.Keys.OpenCopy(ctx, o.f, from, args[1])
	if err != nil {
		return nil, err
	}
	p, t, err := o.planRestore(ctx, from, place, t, true)
	if err != nil {
		return nil, err
	}
	o.warnOfHistories()
	if err := o.checkErasuresReadable(ctx, from, p, t); err != nil {
		return nil, err
	}
	if _, err := o.claimForCopy(ctx, to, from, args[1], p.Backup); err != nil {
		return nil, err
	}
	access := stores.WriteBackups
	if len(p.Segments) > 0 {
		access = stores.WriteLog
	}
	if err := stores.Probe(ctx, args[1], to, access); err != nil {
		return []api.Check{unwritable(args[1], err)}, nil
	}
	what := p.Backup.Short()
	if len(p.Segments) > 0 {
		what += " with " + words.Plural(len(p.Segments), "log segment")
	}
	return []api.Check{kit.Effect("the backup %s (%s) would be copied to %s", what, words.Bytes(p.Backup.Bytes+p.LogBytes()), args[1])}, nil
}
