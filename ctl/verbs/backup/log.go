package backup

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/backuplog"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// maxLogPause bounds --pause.
const maxLogPause = 24 * time.Hour

func newBackupLogCmd(f *kit.Factory) *cobra.Command {
	f.Prints("backup-log", "Deletions and settings changes in a store's log: backup log.", backupLog{})
	o := &backupOptions{f: f}
	var selection backuplog.Options
	var since string
	cmd := &cobra.Command{
		Use:   "log STORE",
		Short: "Find the restore point before a deletion or settings change",
		Long: `Search a store's log for deleted collections, bulk deletions of items or users, and settings
changes, and list them oldest first. Each row shows the restore target just before the change,
which you can pass to "tidalctl backup restore".

Consecutive deletions in a collection are grouped into one row until they pause or their rate
changes tenfold. The log records requests rather than results, so a row is marked "done" only
if the log proves that it took effect.

Exit 0: the log was read. 12: part of it is missing or unreadable; the rest is listed.`,
		Example:           "  tidalctl backup log /backups/orders --since 6h\n  tidalctl backup log s3://backups/orders --collection films --min-deleted 1",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: kit.FirstArgument(stores.CompleteStore(f)),
	}
	cmd.RunE = o.run("the changes could not be listed", func(ctx context.Context, o *backupOptions) (output.Document, error) {
		var problem string
		selection.Since = parseSince(since, time.Now())
		switch {
		case cmd.Flags().Changed("since") && selection.Since.IsZero():
			problem = fmt.Sprintf("--since is %q; expected a period such as 6h or 2d, or a timestamp with a time zone such as 2026-12-25T14:02:59Z", since)
		case selection.MinDeleted < 1:
			problem = "--min-deleted is 0; expected at least 1"
		case selection.Pause < time.Second || selection.Pause > maxLogPause:
			problem = fmt.Sprintf("--pause is %s; expected 1s to 24h", selection.Pause)
		case selection.Limit < 1:
			problem = fmt.Sprintf("--limit is %d; expected at least 1", selection.Limit)
		default:
			return runBackupLog(ctx, o, selection)
		}
		return output.Document{}, kit.BadArgument(problem, "tidalctl backup log --help")
	})
	flags := cmd.Flags()
	flags.StringVar(&since, "since", "", "only changes from the last `period`, such as 6h or 2d, or since a timestamp with a time zone")
	flags.StringVar(&selection.Collection, "collection", "", "only changes to the collection with this `name`")
	flags.Uint64Var(&selection.MinDeleted, "min-deleted", 100, "list deletions of at least this `number` of items or users")
	flags.DurationVar(&selection.Pause, "pause", time.Minute, "start a new row after this `period` without deletions")
	flags.IntVar(&selection.Limit, "limit", 1000, "list at most this `number` of the most recent changes")
	kit.FlagWords(cmd, "since", "1h", "6h", "1d", "7d")
	f.OfferCollections().Complete(cmd, "collection")
	return o.Keys.AddIdentity(cmd)
}

// parseSince parses text as either a period before now or a timestamp in restore target syntax. It returns
// the zero time if it is neither.
func parseSince(text string, now time.Time) time.Time {
	if period := parsePeriod(text); period > 0 {
		return now.Add(-period)
	}
	_, t, _ := archive.Split("STORE@" + text) // An invalid target has a zero Moment.
	return t.Moment
}

// backupLog is the output of "backup log".
type backupLog struct {
	OK bool `json:"ok"` // the log has no gaps
	backuplog.Report
}

func runBackupLog(ctx context.Context, o *backupOptions, selection backuplog.Options) (output.Document, error) {
	store, c, err := o.scan(ctx)
	if err != nil {
		return output.Document{}, err
	}
	o.noteDamage(c)
	segments, err := archive.List(ctx, store)
	if err != nil {
		return output.Document{}, err
	}
	if len(segments) == 0 {
		return output.Document{}, &cmderr.RefusedError{
			Code: "not_covered", Detail: "the store has no log; tidalctl backup follow archives it", Try: []string{"tidalctl backup list " + words.Quote(o.Store)},
		}
	}
	if err := o.Keys.MustDecrypt(ctx, store); err != nil {
		return output.Document{}, err
	}
	shown := time.Now()
	scanner := backuplog.Scanner{Options: selection, Store: metered(store, o.note), Place: o.Store, Backups: c.Backups, Segments: segments}
	scanner.Progress = func(s backuplog.Stretch, index uint64) {
		if time.Since(shown) >= showEvery {
			shown = time.Now()
			done, total := index-s.FirstIndex+1, s.LastIndex-s.FirstIndex+1
			o.note(fmt.Sprintf("history %s: %s of %s entries, %d %%", api.ShortHistory(s.History), words.Count(done), words.Count(total), done*100/total))
		}
	}
	report, err := scanner.Scan(ctx)
	if err != nil {
		return output.Document{}, err
	}
	if len(report.Others) > 0 { // Not an error: the collection may exist but have no writes in this part of the log.
		hint := "it has: " + strings.Join(report.Others[:min(len(report.Others), 10)], ", ")
		if near := api.Nearest(selection.Collection, report.Others); len(near) > 0 {
			hint = "did you mean: " + strings.Join(near, ", ")
		}
		o.note(fmt.Sprintf("the log that was read has no collection %q; %s", selection.Collection, hint))
	}
	return logDocument(backupLog{OK: len(report.Holes) == 0, Report: report}), nil
}

func logDocument(l backupLog) output.Document {
	d := output.Document{Kind: "backup-log", Value: l, View: l.view}
	if !l.OK {
		d.Exit = exitcode.Differs
	}
	for _, c := range l.Changes {
		if c.Target != "" {
			d.Names = append(d.Names, c.Target)
		}
	}
	return d
}

func (l backupLog) view(wide bool) output.View {
	v := output.View{Headline: words.Plural(len(l.Changes), "change"), Notes: l.notes()}
	if !l.OK {
		v.Headline += "; part of the log was not read, so there may be more"
	}
	if len(l.Changes) == 0 {
		return v
	}
	withHistory := wide || len(l.Read) > 1
	t := kit.Table("time", "index>", "collection", "change", "result")
	t.Uncut = true
	if wide {
		kit.AddColumns(&t, "last time", "last index>")
	}
	if withHistory {
		kit.AddColumns(&t, "history")
	}
	kit.AddColumns(&t, "target")
	for _, c := range l.Changes {
		at := c.Time.Format(time.RFC3339)
		if c.TimeInDoubt {
			at += "?"
		}
		row := []string{at, strconv.FormatUint(c.Index, 10), c.Collection, describeChange(c), strings.ReplaceAll(c.Result, "_", " ")}
		if wide {
			row = append(row, c.LastTime.Format(time.RFC3339), strconv.FormatUint(c.LastIndex, 10))
		}
		if withHistory {
			row = append(row, api.ShortHistory(c.History))
		}
		kit.AddRow(&t, append(row, describeTarget(c))...)
	}
	v.Sections = []output.Section{t}
	return v
}

// notes describes which parts of the log were read, and explains the markers used in the table.
func (l backupLog) notes() (notes []string) {
	for _, s := range l.Read {
		notes = append(notes, "read "+describeStretch(s))
	}
	for _, h := range l.Holes {
		line := h.Cause + ": " + describeStretch(h.Stretch) + ": " + h.Detail
		if h.Cause == backuplog.Unknown {
			line += "; use a tidalctl that is as new as the cluster"
		}
		notes = append(notes, line)
	}
	if l.Omitted > 0 {
		notes = append(notes, words.Plural(l.Omitted, "older change")+" left out; raise --limit")
	}
	var requested, refused, doubt, inexact bool
	for _, c := range l.Changes {
		requested = requested || c.Result == backuplog.Requested
		refused = refused || c.Result == backuplog.ProbablyRefused
		doubt = doubt || c.TimeInDoubt
		inexact = inexact || !c.Exact
	}
	if requested {
		notes = append(notes, "requested: the log does not record whether the cluster accepted it, or whether each id existed")
	}
	if refused {
		notes = append(notes, "probably refused: it conflicts with the collection's signals or embeddings")
	}
	if doubt {
		notes = append(notes, "?: the voters' clocks did not agree, so the time is uncertain; the index is exact")
	}
	if inexact {
		notes = append(notes, "(earlier), none: the store cannot restore to the point just before that change; an earlier target loses some writes")
	}
	return notes
}

func describeStretch(s backuplog.Stretch) string {
	text := fmt.Sprintf("entries %d to %d of history %s", s.FirstIndex, s.LastIndex, api.ShortHistory(s.History))
	if !s.From.IsZero() {
		text += " from " + s.From.Format(time.RFC3339)
	}
	if !s.To.IsZero() {
		text += " until " + s.To.Format(time.RFC3339)
	}
	return text
}

func describeChange(c backuplog.Change) string {
	switch c.Kind {
	case backuplog.CollectionDeleted:
		return "delete the collection"
	case backuplog.SettingsDeclared:
		return "create, or set settings"
	case backuplog.SettingsChanged:
		return "change " + strings.Join(c.Settings, ", ")
	}
	noun := "item"
	if c.Kind == backuplog.UsersDeleted {
		noun = "user"
	}
	text := "delete " + words.Plural(c.Count, noun)
	if took := c.LastTime.Sub(c.Time); took >= time.Second {
		text += " in " + words.Age(took)
	}
	return text
}

func describeTarget(c backuplog.Change) string {
	switch {
	case c.Target == "":
		return "none"
	case !c.Exact:
		return words.Quote(c.Target) + " (earlier)"
	}
	return words.Quote(c.Target)
}
