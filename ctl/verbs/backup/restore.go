package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// rosterTimeout keeps the member list request short, because a cluster that needs restoring is often down.
const rosterTimeout = 3 * time.Second

func newBackupRestoreCmd(f *kit.Factory) *cobra.Command {
	f.Prints("backup-restore", "The steps of a restore: backup restore.", restorePlan{})
	o := &backupOptions{f: f}
	one := &collectionRestore{backupOptions: o}
	stage := &stageOptions{backupOptions: o}
	var noRead bool
	cmd := &cobra.Command{
		Use:   "restore STORE[@ID|MOMENT]",
		Short: "Restore one collection, or prepare the restore of a cluster",
		Long: `Check that a backup or point in time can be restored, and print the steps for systemd and
Kubernetes. The command reads every file that the restore needs. Without --data-dir or
--collection, it changes nothing. On systemd hosts, "tidalctl hosts restore" carries out the
steps for you.

STORE alone means STORE@latest: the newest full backup and all of the log after it. For an
earlier point, follow the @ with a timestamp with a time zone, index=N, or the id of a full
backup. The printed steps pin the exact target, so that it stays the same if the store grows.

With --data-dir, the command stages the backup in one voter's empty data directory: it copies,
decrypts and verifies everything that the restore needs. At its next start, that member creates
a new cluster from the copy, and removes it. Start the other voters with empty directories, and
they fetch the data from it. If the command is interrupted, run it again to resume.

With --collection, the command restores that one collection into the running cluster. It
starts a temporary tidald on this machine, loads the whole backup into $TMPDIR, and copies the
collection from there. It will not overwrite a collection that contains data: delete the
collection first, or restore under another name with --as. If it is interrupted, run the same
command to resume; no signal is counted twice. You need a key with the read and write roles.

Exit 0: the target can be restored, or was staged, or the collection was restored. 5: the store
has no backups. 6: the store does not cover that exact target, for example because of a gap in
its log, the backup needs a newer release, or the directory or collection contains data.
12: a file is corrupt, or is missing from the full backup.`,
		Example: "  tidalctl backup restore s3://backups/orders@2026-12-25T14:02:59Z\n  tidalctl backup restore /backups/orders\n" +
			"  tidalctl backup restore /backups/orders --data-dir /var/lib/tidal\n" +
			"  tidalctl backup restore /backups/orders@2026-12-25T14:02:59Z --collection films\n" +
			"  tidalctl backup restore /backups/orders --collection films --as films-before",
		Annotations:       ctl.ChangesWith("collection"),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: kit.FirstArgument(stores.CompleteBackup(f)),
	}
	cmd.Flags().BoolVar(&noRead, "no-read", false, "check only that the files exist")
	one.addFlags(cmd)
	stage.addFlags(cmd)
	given := cmd.Flags().Changed

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if given("data-dir") {
			return stage.runStage(cmd, args)
		}
		return one.run(cmd.Context(), args[0])
	}
	restore := f.WithPreview(cmd, func(ctx context.Context, args []string) ([]api.Check, error) {
		if given("data-dir") {
			return stage.preview(ctx, args)
		}
		return one.preview(ctx, args)
	}).RunE
	printSteps := o.run(noSteps, func(ctx context.Context, o *backupOptions) (output.Document, error) {
		return runBackupRestore(ctx, o, !noRead)
	})

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := cmp.Or(stage.checkFlags(given), one.checkFlags(given)); err != nil {
			return ctl.Failed("nothing was restored", err)
		}
		if given("collection") || given("data-dir") {
			return restore(cmd, args)
		}
		return printSteps(cmd, args)
	}
	return o.Keys.AddIdentity(cmd)
}

const noSteps = "the restore could not be planned"

// restorePlan is the output of "backup restore".
type restorePlan struct {
	OK        bool   `json:"ok"`
	Store     string `json:"store"`
	Target    string `json:"target"` // the pinned TARGET in STORE@TARGET; never "latest"
	Backup    string `json:"backup"` // the id of the full backup
	ClusterID string `json:"cluster_id"`
	Segments  int    `json:"segments"`
	Bytes     int64  `json:"bytes"` // total size of the backup and the log segments
	Read      bool   `json:"read"`  // the files' checksums were verified

	// Erases describes the users who were deleted after the target, and whom the restore erases again.
	Erases staging.Erasures `json:"erases"`

	Members  []string      `json:"members"` // the current cluster's members; empty if it is unreachable
	Warnings []string      `json:"warnings"`
	Damaged  []damagedFile `json:"damaged"`
	Steps    []restoreStep `json:"steps"` // empty unless OK
}

func runBackupRestore(ctx context.Context, o *backupOptions, read bool) (output.Document, error) {
	place, t, err := splitTarget(o.Store)
	if err != nil {
		return output.Document{}, err
	}
	o.Store = place
	store, c, err := o.scan(ctx)
	if err != nil {
		return output.Document{}, err
	}
	p, t, err := o.planRestore(ctx, store, place, t, read)
	if err != nil {
		return output.Document{}, restoreError(noSteps, place, err)
	}
	o.noteDamage(c)
	t, err = staging.Pin(ctx, store, p, t)
	if err != nil {
		return output.Document{}, err
	}
	parsed, err := stores.Parse(place)
	if err != nil {
		return output.Document{}, err
	}
	place = parsed.String() // Make the path absolute, since the members have a different working directory.
	damaged, err := o.checkRestore(ctx, store, p, t, read)
	warnings := []string{}
	for other := staging.NewDetour(store, p, t); err == nil && len(damaged) > 0; {
		next, ok := other.Around(ctx, p, damaged[0].File)
		if !ok {
			break
		}
		warnings = append(warnings, fmt.Sprintf("the restore skips %s: %s", damaged[0].File, damaged[0].Detail))
		p = next
		damaged, err = o.checkRestore(ctx, store, p, t, read)
	}
	if err != nil {
		return output.Document{}, err
	}
	out := restorePlan{Store: place, Target: t.String(), Backup: p.Backup.ID, ClusterID: p.Backup.ClusterID, Segments: len(p.Segments),
		Bytes: p.Backup.Bytes + p.LogBytes(), Read: read, Members: []string{}, Warnings: warnings, Damaged: damaged, Steps: []restoreStep{}}
	out.OK = len(out.Damaged) == 0
	if !out.OK {
		if intact, ok := p.Before(damaged[0].File); ok {
			out.Warnings = append(out.Warnings, archive.Advice(intact))
		}
		return restoreDocument(out), nil
	}
	out.Warnings = append(out.Warnings, staging.PartialNotes([]backup.Backup{p.Backup})...)
	if o.ambiguity != "" {
		out.Warnings = append(out.Warnings, o.ambiguity)
	}
	out.Warnings = append(out.Warnings, staging.OtherStoreNotes(ctx, store, place)...)
	if read && stores.CanRead(ctx, store) {
		resolved, err := archive.Resolve(ctx, store, t)
		if err == nil {
			out.Erases, err = staging.PlanErasures(ctx, store, resolved)
		}
		if err != nil {
			return output.Document{}, err
		}
	}
	if m, err := o.roster(ctx); err != nil {
		o.f.Note("the steps omit the member names, because the cluster did not list them: " + err.Error())
	} else if m.ClusterID == "" {
		o.f.Note("the steps omit the member names, because the member that responded has an empty disk")
	} else if m.ClusterID != out.ClusterID {
		out.Warnings = append(out.Warnings, fmt.Sprintf("the backup is from cluster %s, but you are connected to cluster %s; the steps omit its member names", out.ClusterID, m.ClusterID))
	} else {
		out.Members = append(out.Members, kit.NamesOf(m.Members, func(m api.Member) string { return m.Name })...)
		if slices.ContainsFunc(m.Members, func(m api.Member) bool { return m.Role == api.RoleNonVoter }) {
			out.Warnings = append(out.Warnings, "stop the non-voters too, and let them join the new cluster with --non-voter and an empty directory")
		}
	}
	identity := ""
	if r, _ := stores.RecipientsOf(ctx, store); r != nil { // Already cached, since the store has been used.
		identity = cmp.Or(o.Keys.Identity, "IDENTITY-FILE")
	}
	out.Steps = restoreSteps(out, identity, o.f.Commands)
	return restoreDocument(out), nil
}

// checkRestore returns the corrupt or missing files in p. Unless read is set, it does not verify their
// contents.
func (o *backupOptions) checkRestore(ctx context.Context, store backup.Store, p archive.Plan, t archive.Target, read bool) ([]damagedFile, error) {
	found, ids := []damagedFile{}, []string{p.Backup.ID}
	if !read {
		complete, err := backup.Complete(ctx, store, p.Backup)
		if !complete {
			found = append(found, damagedFile{File: "objects/", Detail: "backup files are missing or have the wrong size", Backups: ids})
		}
		return found, err
	}
	var done int64
	damaged, err := backup.Verify(ctx, metered(store, o.note), []backup.Backup{p.Backup}, o.progress(&done))
	if err != nil {
		return nil, err
	}
	for _, d := range damaged {
		found = append(found, damagedFile{File: d.Name, Detail: d.Detail, Backups: ids})
	}
	err = archive.Check(ctx, store, p, t, o.progress(&done))
	if d, ok := errors.AsType[*backup.DamagedError](err); ok {
		return append(found, damagedFile{File: d.Name, Detail: d.Detail, Backups: []string{}}), nil
	}
	return found, err
}

func (o *backupOptions) roster(ctx context.Context) (api.Members, error) {
	ctx, cancel := context.WithTimeout(ctx, rosterTimeout)
	defer cancel()
	c, err := o.f.Client(rosterTimeout)
	if err != nil {
		return api.Members{}, err
	}
	m, _, err := c.Members(ctx)
	return m, err
}

func restoreDocument(r restorePlan) output.Document {
	exit := exitcode.OK
	if !r.OK {
		exit = exitcode.Differs
	}
	return output.Document{Kind: "backup-restore", Value: r, Exit: exit, View: func(bool) output.View {
		if !r.OK {
			return output.View{
				Headline: fmt.Sprintf("%s cannot be restored: %s corrupt or missing", r.Target, words.Plural(len(r.Damaged), "file")),
				Notes:    append([]string{"to see everything that is affected, and which targets remain: tidalctl backup verify " + words.Quote(r.Store)}, r.Warnings...),
				Sections: []output.Section{damageTable(r.Damaged)},
			}
		}
		checked := "all files verified"
		if !r.Read {
			checked = "files not read"
		}
		v := output.View{
			Headline: fmt.Sprintf("%s can be restored: backup %.8s and %s, %s, %s", r.Target, r.Backup, words.Plural(r.Segments, "log segment"), words.Bytes(r.Bytes), checked),
			Notes:    slices.Concat([]string{"nothing was changed; follow the steps for either systemd or Kubernetes"}, r.Erases.Lines(), r.Warnings),
		}

		allSteps := ctl.Elsewhere("tidalctl hosts restore "+words.Quote(r.Store+"@"+r.Target), "you ran init")
		v.Notes = append(v.Notes, "for a cluster created by init, one command does all of this: "+allSteps)
		for _, s := range r.Steps {
			v.Sections = append(v.Sections, output.Section{Title: fmt.Sprintf("%s %d. %s", s.Platform, s.Number, s.Title), Lines: s.Commands})
		}
		return v
	}}
}
