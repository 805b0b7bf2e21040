package verbs

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/s3"
	"github.com/tidaldb/tidal/tui/words"
)

// showEvery is how often the progress of a backup is shown.
const showEvery = 2 * time.Second

type backupOptions struct {
	f *ctl.Factory

	Store  string
	ID     string
	Keep   int
	Yes    bool
	DryRun bool

	Override []string // checks
}

func newBackupCmd(f *ctl.Factory) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup",
		Short: "Save, list, verify and prune backups",
		Long: `Save the state of a cluster in a directory or a bucket, and list, verify, copy and prune
what is there.

A store keeps every file once, under its checksum, whatever the number of backups that
contain it. So each backup is complete, and only new files are copied.

A bucket is s3://BUCKET/PREFIX. Its credentials come from the environment or the files of
the AWS tools; AWS_ENDPOINT_URL names another store that speaks the protocol of S3.

To restore a backup, start every member of a new cluster with an empty data directory and
"tidald serve --restore DIRECTORY@ID". Copy one from a bucket first.`,
		Example:     "  tidalctl backup save /backups/orders\n  tidalctl backup list /backups/orders",
		Annotations: ctl.ImpactRead.Annotation(),
	}
	cmd.AddCommand(newBackupSaveCmd(f), newBackupListCmd(f), newBackupVerifyCmd(f), newBackupCopyCmd(f), newBackupPruneCmd(f))
	return cmd
}

// openStore opens a directory, or a bucket.
func openStore(place string) (backup.Store, error) {
	if strings.HasPrefix(place, s3.Scheme) {
		return s3.Open(place)
	}
	return backup.Open(place)
}

// run returns what carries out a command with a store, and a backup or another store, and prints the document.
func (o *backupOptions) run(notDone string, do func(context.Context, *backupOptions) (output.Document, error)) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		o.Store, o.ID = args[0], strings.Join(args[1:], "")
		ctx := cmd.Context()
		if limit := o.f.Timeout(0); limit > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, limit)
			defer cancel()
		}
		d, err := do(ctx, o)
		if err != nil {
			return ctl.Failed(notDone, err)
		}
		return finish(o.f, d)
	}
}

func newBackupSaveCmd(f *ctl.Factory) *cobra.Command {
	o := &backupOptions{f: f}
	cmd := &cobra.Command{
		Use:   "save STORE",
		Short: "Save a backup of the cluster",
		Long: `Save a backup of the cluster in a directory or a bucket.

It contains everything that was acknowledged before the command began. The data comes from
a follower, which gives way to the writes of clients. If the command is interrupted, the
next one continues: files that were copied are not copied again. A file that the store
has already is read and checked, and replaced if it is damaged.

Each shard comes from a member that has a copy of it. If none responds, no backup is saved.

A store is for one cluster. The command refuses a store whose newest backup is of another
one. A restored cluster is a new cluster: --override=other_cluster lets it continue in the
store of the old one.`,
		Example:     "  tidalctl backup save /backups/orders",
		Annotations: ctl.ImpactRead.Annotation(),
		Args:        cobra.ExactArgs(1),
		RunE:        o.run("no backup was saved", runBackupSave),
	}
	cmd.Flags().StringArrayVar(&o.Override, "override", nil, "continue even if this `check` fails: "+otherCluster)
	flagWords(cmd, "override", otherCluster)
	ctl.Offer(cmd, ctl.Action{On: "finding", Rank: 10, Title: "Save a backup", Args: " "})
	return withPreview(f, cmd, o.previewSave)
}

func runBackupSave(ctx context.Context, o *backupOptions) (output.Document, error) {
	store, err := openStore(o.Store)
	if err != nil {
		return output.Document{}, err
	}
	c, err := o.f.Client(client.ReadTimeout)
	if err != nil {
		return output.Document{}, err
	}
	start := time.Now()
	var b backup.Saved
	var done int64
	saver := o.saver(store, &done)
	for copied := int64(-1); ; {
		s, err := c.Snapshot(ctx)
		if err != nil {
			return output.Document{}, err
		}
		if err := o.sameCluster(ctx, store, s.ClusterID); err != nil {
			return output.Document{}, err
		}
		done = 0
		b, err = saver.Save(ctx, s.Snapshot, s, time.Now())
		if err == nil {
			break
		}
		if _, gone := errors.AsType[*client.SnapshotError](err); !gone || ctx.Err() != nil || done <= copied {
			return output.Document{}, err
		}
		o.f.Note("the snapshot can no longer be read; continuing with another one: " + err.Error())
		copied = done
	}
	return backupDocument(b, time.Since(start)), nil
}

// otherCluster is the check that a store has no newer backup of another cluster.
const otherCluster = "other_cluster"

// sameCluster refuses a store whose newest backup is of another cluster: it would hide those of that cluster, which a restore and
// "backup prune" then leave out.
func (o *backupOptions) sameCluster(ctx context.Context, store backup.Store, id string) error {
	c, err := backup.Scan(ctx, store)
	all := c.Backups
	if err != nil || len(all) == 0 || all[0].ClusterID == id || slices.Contains(o.Override, otherCluster) {
		return nil // a store that cannot be read at all is an error of what follows
	}
	return &ctl.RefusedError{
		Code:   otherCluster,
		Detail: fmt.Sprintf("the newest backup in %s is of cluster %s, and this is cluster %s; after a restore, which makes a new cluster, pass --override=%s once", o.Store, all[0].ClusterID, id, otherCluster),
		Try:    []string{"tidalctl backup list " + words.Quote(o.Store), "tidalctl status"},
	}
}

// saver returns what saves in a store, shows its progress, and keeps that in done.
func (o *backupOptions) saver(to backup.Store, done *int64) *backup.Saver {
	return &backup.Saver{To: to, Progress: o.progress(done), Waiting: func(lock string) {
		o.f.Note("waiting for a prune of the store; if it was killed, " + lock + " expires within 5 minutes")
	}}
}

// progress shows how far a transfer is, now and then, and keeps it in done.
func (o *backupOptions) progress(done *int64) func(backup.Progress) {
	last := time.Now()
	return func(p backup.Progress) {
		*done = p.Bytes
		if time.Since(last) >= showEvery && p.Total > 0 {
			last = time.Now()
			o.f.Note(fmt.Sprintf("%s of %s, %d %%", words.Bytes(p.Bytes), words.Bytes(p.Total), p.Bytes*100/p.Total))
		}
	}
}

// savedBackup is what backup save prints.
type savedBackup struct {
	backup.Backup
	TookMS       int64    `json:"took_ms"`
	CheckedBytes int64    `json:"checked_bytes"`      // of the files that the store had, and that were read again
	Repaired     []string `json:"repaired,omitempty"` // files of the store
}

func backupDocument(saved backup.Saved, took time.Duration) output.Document {
	b := savedBackup{saved.Backup, took.Milliseconds(), saved.CheckedBytes, saved.Repaired}
	return output.Document{Kind: "backup", Value: b, Names: []string{b.ID}, View: func(bool) output.View {
		checked := "all files verified"
		if b.CheckedBytes > 0 {
			checked += ", " + words.Bytes(b.CheckedBytes) + " by reading the store"
		}
		if len(b.Repaired) > 0 {
			checked += "; " + count(len(b.Repaired), "damaged file") + " repaired"
		}
		return output.View{Headline: fmt.Sprintf("%s  index %s  %s, %s of it new  %s  %s", b.Short(), words.Count(b.Index), words.Bytes(b.Bytes), words.Bytes(b.NewBytes), age(b.TookMS), checked)}
	}}
}

func newBackupListCmd(f *ctl.Factory) *cobra.Command {
	o := &backupOptions{f: f}
	return &cobra.Command{
		Use:         "list [STORE]",
		Short:       "List the backups in a store, the newest first",
		Long:        "List the backups in a store, the newest first. The default is the store of the context.",
		Example:     "  tidalctl backup list /backups/orders",
		Annotations: ctl.ImpactRead.Annotation(),
		Args:        cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args = append(args, f.Backups())[:1]; args[0] == "" {
				return badArgument("want tidalctl backup list STORE, or a context that names its store", "tidalctl help contexts")
			}
			return o.run("the backups were not listed", runBackupList)(cmd, args)
		},
	}
}

// backupList is what backup list prints.
type backupList struct {
	Backups []backup.Backup `json:"backups"`
}

func runBackupList(ctx context.Context, o *backupOptions) (output.Document, error) {
	_, c, err := o.scan(ctx)
	if err != nil {
		return output.Document{}, err
	}
	if len(c.Backups) == 0 {
		return output.Document{}, &c.Damaged[0]
	}
	o.noteDamage(c)
	return backupsDocument(c.Backups), nil
}

// scan opens a store that has at least one description, which may be damaged, and reads them.
func (o *backupOptions) scan(ctx context.Context) (backup.Store, backup.Catalog, error) {
	store, err := openStore(o.Store)
	if err != nil {
		return nil, backup.Catalog{}, err
	}
	c, err := backup.Scan(ctx, store)
	if err == nil && len(c.Backups)+len(c.Damaged) == 0 {
		err = &ctl.NotFoundError{Kind: "backup store", Name: o.Store, Try: []string{"tidalctl backup save " + words.Quote(o.Store)}}
	}
	return store, c, err
}

// noteDamage names the backups that a command leaves out.
func (o *backupOptions) noteDamage(c backup.Catalog) {
	for _, d := range c.Damaged {
		o.f.Note(d.Name + " is damaged and was left out; replace it with a copy, or remove it")
	}
}

func backupsDocument(all []backup.Backup) output.Document {
	return output.Document{Kind: "backup-list", Value: backupList{all}, Names: namesOf(all, func(b backup.Backup) string { return b.ID }), View: func(bool) output.View {
		t := table("backup", "taken", "index>", "size>", "new>", "version")
		for _, b := range all {
			t.Rows = append(t.Rows, []string{b.Short(), b.TakenAt.Truncate(time.Second).Format(time.RFC3339), words.Count(b.Index), words.Bytes(b.Bytes), words.Bytes(b.NewBytes), b.Version})
		}
		return output.View{Sections: []output.Section{t}}
	}}
}

func newBackupVerifyCmd(f *ctl.Factory) *cobra.Command {
	o := &backupOptions{f: f}
	return &cobra.Command{
		Use:   "verify STORE [ID]",
		Short: "Read every file of the backups and compare its checksum",
		Long: `Read every file of the backups in a store, or of one of them, and compare its checksum.
A damaged file is listed with every backup that it spoils.

Exit 0: all are sound. 12: a file is damaged or missing.`,
		Example:     "  tidalctl backup verify /backups/orders\n  tidalctl backup verify /backups/orders 7c1f20aa",
		Annotations: ctl.ImpactRead.Annotation(),
		Args:        cobra.RangeArgs(1, 2),
		RunE:        o.run("the backups were not verified", runBackupVerify),
	}
}

// verifiedBackups is what backup verify prints.
type verifiedBackups struct {
	OK      bool          `json:"ok"`
	Backups int           `json:"backups"`
	Damaged []damagedFile `json:"damaged"`
}

type damagedFile struct {
	File    string   `json:"file"`
	Detail  string   `json:"detail"`
	Backups []string `json:"backups"` // the ids of all that it spoils
}

func runBackupVerify(ctx context.Context, o *backupOptions) (output.Document, error) {
	store, c, err := o.scan(ctx)
	if err != nil {
		return output.Document{}, err
	}
	if o.ID != "" {
		one, err := backup.Find(ctx, store, o.ID)
		if missing, ok := errors.AsType[*backup.NotFoundError](err); ok {
			err = &ctl.NotFoundError{Kind: "backup", Name: o.ID, Nearest: missing.Has, Try: []string{"tidalctl backup list " + words.Quote(o.Store)}}
		}
		if d, ok := errors.AsType[*backup.DamagedError](err); ok {
			c = backup.Catalog{Damaged: []backup.DamagedError{*d}}
		} else if err != nil {
			return output.Document{}, err
		} else {
			c = backup.Catalog{Backups: []backup.Backup{one}}
		}
	}
	out := verifiedBackups{Backups: len(c.Backups) + len(c.Damaged), Damaged: []damagedFile{}}
	for _, d := range c.Damaged {
		out.Damaged = append(out.Damaged, damagedFile{d.Name, d.Detail, []string{strings.TrimSuffix(path.Base(d.Name), ".json")}})
	}
	var done int64
	damaged, err := backup.Verify(ctx, store, c.Backups, o.progress(&done))
	if err == nil && len(damaged) > 0 {
		c, err = backup.Scan(ctx, store) // A file may spoil other backups too, or have been pruned with its own meanwhile.
	}
	if err != nil {
		return output.Document{}, err
	}
	for _, d := range damaged {
		if spoiled := d.Spoils(c.Backups); len(spoiled) > 0 {
			out.Damaged = append(out.Damaged, damagedFile{d.Name, d.Detail, spoiled})
		} else if o.ID != "" {
			return output.Document{}, fmt.Errorf("backup %s was pruned while it was read", o.ID)
		}
	}
	out.OK = len(out.Damaged) == 0
	return verifiedDocument(out), nil
}

func verifiedDocument(v verifiedBackups) output.Document {
	exit := ctl.ExitOK
	if !v.OK {
		exit = ctl.ExitDiffers
	}
	return output.Document{Kind: "backup-verify", Value: v, Exit: exit, View: func(bool) output.View {
		out := output.View{Headline: count(v.Backups, "backup") + ", all files are sound"}
		if !v.OK {
			out.Headline = fmt.Sprintf("%s, %s damaged or missing", count(v.Backups, "backup"), count(len(v.Damaged), "file"))
			t := table("file", "spoils", "detail")
			for _, d := range v.Damaged {
				t.Rows = append(t.Rows, []string{d.File, strings.Join(namesOf(d.Backups, func(id string) string { return id[:8] }), " "), d.Detail})
			}
			out.Sections = []output.Section{t}
		}
		return out
	}}
}

func count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return strconv.Itoa(n) + " " + what + "s"
}

func newBackupCopyCmd(f *ctl.Factory) *cobra.Command {
	o := &backupOptions{f: f}
	return withPreview(f, &cobra.Command{
		Use:   "copy STORE[@ID] STORE",
		Short: "Copy a backup to another store",
		Long: `Copy a backup, the newest if no id is given, from a directory or a bucket to another.

Members are restored from a directory: copy a backup from a bucket to it first.`,
		Example:     "  tidalctl backup copy s3://backups/orders@7c1f20aa /restore",
		Annotations: ctl.ImpactRead.Annotation(),
		Args:        cobra.ExactArgs(2),
		RunE:        o.run("the backup was not copied", runBackupCopy),
	}, previewCopy)
}

func runBackupCopy(ctx context.Context, o *backupOptions) (output.Document, error) {
	place, id := backup.Split(o.Store)
	from, err := openStore(place)
	if err != nil {
		return output.Document{}, err
	}
	to, err := openStore(o.ID)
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
