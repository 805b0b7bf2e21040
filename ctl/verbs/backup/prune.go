package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

func newBackupPruneCmd(f *kit.Factory) *cobra.Command {
	f.Prints("backup-prune", "Backups that were removed: backup prune.", prunedBackups{})
	o := &backupOptions{f: f}
	var within string
	cmd := &cobra.Command{
		Use:   "prune STORE --keep N",
		Short: "Remove old backups and their log segments",
		Long: `Apply a retention policy: remove all but the newest N backups, along with any files that no
remaining backup uses. The log after each remaining backup is kept, and the rest is removed.

--keep-within keeps all backups from a recent period, and everything needed for point-in-time
recovery within it. If you pass both flags, a backup is kept if either one applies. The newest
backup is always kept.

Before it removes a backup, the command verifies the backups and the log that it keeps, also
with --dry-run. A backup with corrupt or missing files, or with corruption in the log up to the
next backup, does not count, so an older one is kept as well.

Files are kept if a running save or copy needs them, if they are less than a day old, or if
they belong to another program.

If a context or an endpoint selects a cluster, that cluster must respond and own the store.

Exit 0: the policy was applied. 6: refused; nothing changed. 12: it was applied, but a file is
corrupt or missing.`,
		Example:           "  tidalctl backup prune /backups/orders --keep 14 --dry-run\n  tidalctl backup prune /backups/orders --keep-within 7d",
		Annotations:       ctl.ImpactDestroy.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: kit.FirstArgument(stores.CompleteStore(f)),
	}
	cmd.RunE = o.run("no backup was removed", func(ctx context.Context, o *backupOptions) (output.Document, error) {
		policy, try := archive.Policy{Keep: o.Keep}, "tidalctl backup prune "+words.Quote(o.Store)
		byPeriod := cmd.Flags().Changed("keep-within")
		policy.Within = parsePeriod(within)
		if byPeriod && policy.Within <= 0 {
			return output.Document{}, kit.BadArgument(fmt.Sprintf("--keep-within is %q; expected a period such as 2w, 7d, 36h or 1d12h, from a second to 292 years", within), try+" --keep-within 7d --dry-run")
		}
		if o.Keep < 1 && (!byPeriod || cmd.Flags().Changed("keep")) {
			return output.Document{}, kit.BadArgument(fmt.Sprintf("--keep is %d; expected the number of backups to keep, at least 1", o.Keep), try+" --keep 14 --dry-run", try+" --keep-within 7d --dry-run")
		}
		return runBackupPrune(ctx, o, policy)
	})
	flags := cmd.Flags()
	flags.IntVar(&o.Keep, "keep", 0, "the `number` of backups to keep, at least 1")
	flags.StringVar(&within, "keep-within", "", "keep everything needed to restore to any time in this `period`, such as 7d or 36h")
	flags.BoolVar(&o.Yes, "yes", false, "skip the confirmation prompt")
	flags.BoolVar(&o.DryRun, "dry-run", false, "show what would be removed")
	kit.OverrideFlag(cmd, &o.Override, otherCluster)
	return cmd
}

// parsePeriod parses a duration in which a day is 24 hours. It returns 0 if text is invalid or less than a
// second.
func parsePeriod(text string) time.Duration {
	period, err := api.ParseDuration(text)
	if err != nil || period < time.Second {
		return 0
	}
	return period
}

// prunedBackups is the output of "backup prune".
type prunedBackups struct {
	DryRun   bool            `json:"dry_run"`
	Removed  []backup.Backup `json:"removed"`
	Files    int             `json:"files"`
	Bytes    int64           `json:"bytes"`
	Segments int             `json:"segments"`         // how many of Files are log segments
	Lost     []archive.Range `json:"lost"`             // ranges that are no longer restorable
	Ranges   []archive.Range `json:"ranges"`           // ranges that remain restorable
	Damaged  []damagedFile   `json:"damaged"`          // corruption in what remains
	Checks   []api.Check     `json:"checks,omitempty"` // set only in a dry run
}

func runBackupPrune(ctx context.Context, o *backupOptions, policy archive.Policy) (output.Document, error) {
	store, c, err := o.scan(ctx)
	if err != nil {
		return output.Document{}, err
	}
	if err := o.checkMayPrune(ctx, c); err != nil {
		return output.Document{}, err
	}
	all := len(c.All())

	var done int64
	pruner := archive.NewPruner(metered(store, o.note), policy, time.Now(), o.progress(&done))
	p, err := pruner.Plan(ctx)
	if err != nil {
		return output.Document{}, err
	}
	if len(p.Backups) > 0 && !o.DryRun {
		question := fmt.Sprintf("Remove %s of %d?", words.Plural(len(p.Backups), "backup"), all)
		summary := append([]string{"They cannot be restored after that."}, rangeLines("Nor can the time range from ", p.Lost, ".")...)
		if len(p.Damaged) > 0 {
			summary = append(summary, fmt.Sprintf("The store has %s; the affected backups were not counted.", words.Plural(len(p.Damaged), "corrupt or missing file")))
		}
		if err := o.f.Confirm(ctx, o.Yes, question, ctl.Lines(summary...)); err != nil {
			return output.Document{}, err
		}
	}
	if o.DryRun {
		if err := stores.Probe(ctx, o.Store, store, stores.RemoveFiles); err != nil {
			check := unwritable(o.Store, err)
			return output.Document{}, &cmderr.RefusedError{Code: check.Code, Detail: check.Detail, Try: []string{"tidalctl backup list " + words.Quote(o.Store)}}
		}
	} else {
		p, err = pruner.Apply(ctx)
		if err != nil {
			return output.Document{}, unpruned(p, err)
		}
	}
	out := prunedBackups{DryRun: o.DryRun, Removed: append([]backup.Backup{}, p.Backups...), Files: p.Files, Bytes: p.Bytes,
		Segments: p.Segments, Lost: append([]archive.Range{}, p.Lost...), Ranges: append([]archive.Range{}, p.Ranges...), Damaged: damagedFiles(p.Damaged)}
	out.Checks = kit.WithEffect(nil, o.DryRun, "%s of %d would be removed permanently, which frees %s%s", words.Plural(len(p.Backups), "backup"), all, words.Bytes(p.Bytes),
		strings.Join(rangeLines("; the time range from ", p.Lost, " would be lost"), ""))
	return prunedDocument(out), nil
}

// unpruned wraps err for a prune that removed p before it failed.
func unpruned(p archive.Pruned, err error) error {
	if len(p.Backups)+p.Files == 0 {
		return err
	}
	done := fmt.Sprintf("removed %s and %s (%s)", words.Plural(len(p.Backups), "backup"), words.Plural(p.Files, "file"), words.Bytes(p.Bytes))
	if len(p.Backups) > 0 {
		done += "; gone: " + strings.Join(kit.NamesOf(p.Backups, backup.Backup.Short), ", ")
	}
	return kit.Halfway("not everything was removed; run the command again", err, done)
}

func prunedDocument(p prunedBackups) output.Document {
	exit := exitcode.OK
	if len(p.Damaged) > 0 {
		exit = exitcode.Differs
	}

	return output.Document{Kind: "backup-prune", Value: p, Exit: exit, View: func(bool) output.View {
		verb, lost := "removed", "lost: "
		if p.DryRun {
			verb, lost = "would be removed", "would be lost: "
		}

		var notes []string
		if len(p.Removed) > 0 {
			notes = []string{verb + ": " + strings.Join(kit.NamesOf(p.Removed, backup.Backup.Short), ", ")}
		}
		view := output.View{
			Headline: fmt.Sprintf("%s and %s (%s) %s", words.Plural(len(p.Removed), "backup"), words.Plural(p.Files, "file"), words.Bytes(p.Bytes), verb),
			Notes:    slices.Concat(notes, rangeLines(lost, p.Lost, ""), rangeLines("still restorable: ", p.Ranges, "")),
		}
		if len(p.Damaged) == 0 {
			return view
		}

		view.Headline += "; " + words.Plural(len(p.Damaged), "file") + " corrupt or missing"
		view.Sections = []output.Section{damageTable(p.Damaged)}
		for _, d := range p.Damaged {
			view.Notes = append(view.Notes, rangeLines("cannot be restored: ", d.Moments, "")...)
		}
		view.Notes = append(view.Notes, "the affected backups do not count towards the retention; save a new backup now")
		return view
	}}
}
