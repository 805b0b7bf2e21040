package backup

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

func newBackupVerifyCmd(f *kit.Factory) *cobra.Command {
	f.Prints("backup-verify", "Corrupt or missing backup files: backup verify.", verifiedBackups{})
	o := &backupOptions{f: f}
	return o.Keys.AddIdentity(&cobra.Command{
		Use:   "verify STORE [ID]",
		Short: "Check backups for corrupt or missing files",
		Long: `Read every file in a store's backups, or in a single backup, and verify its checksum. The log
that follows the backups is checked too. Each corrupt file is listed with the backups it
affects, and each corrupt or missing log segment with the time range it affects.

Exit 0: all files are intact. 12: a file is corrupt or missing.`,
		Example:           "  tidalctl backup verify /backups/orders\n  tidalctl backup verify /backups/orders 7c1f20aa",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.RangeArgs(1, 2),
		ValidArgsFunction: completeStoreAndID(f),
		RunE:              o.run("the backups were not verified", runBackupVerify),
	})
}

// verifiedBackups is the output of "backup verify".
type verifiedBackups struct {
	OK       bool          `json:"ok"`
	Backups  int           `json:"backups"`
	Damaged  []damagedFile `json:"damaged"`
	Segments int           `json:"segments"` // number of log segments
}

type damagedFile struct {
	File    string          `json:"file"`
	Detail  string          `json:"detail"`
	Backups []string        `json:"backups"`           // ids of the affected backups
	Moments []archive.Range `json:"moments,omitempty"` // affected time ranges, if the file is a log segment
}

// damagedFiles converts damage for output. Its lists are never nil.
func damagedFiles(damage []archive.Damage) []damagedFile {
	files := []damagedFile{}
	for _, d := range damage {
		files = append(files, damagedFile{File: d.Name, Detail: d.Detail, Backups: append([]string{}, d.Backups...), Moments: d.Spoils})
	}
	return files
}

func runBackupVerify(ctx context.Context, o *backupOptions) (output.Document, error) {
	store, c, err := o.scan(ctx)
	if err != nil {
		return output.Document{}, err
	}
	if o.ID != "" {
		one, err := backup.Find(ctx, store, o.ID)
		if missing, ok := errors.AsType[*backup.NotFoundError](err); ok {
			err = &cmderr.NotFoundError{Kind: "backup", Name: o.ID, Nearest: missing.Has, Try: []string{"tidalctl backup list " + words.Quote(o.Store)}}
		}
		if d, ok := errors.AsType[*backup.DamagedError](err); ok {
			c = backup.Catalog{Damaged: []backup.DamagedError{*d}}
		} else if err != nil {
			return output.Document{}, err
		} else {
			c = backup.Catalog{Backups: []backup.Backup{one}}
		}
	}
	out := verifiedBackups{Backups: len(c.All()) + len(c.Damaged), Damaged: []damagedFile{}}
	for _, d := range c.Damaged {
		out.Damaged = append(out.Damaged, damagedFile{File: d.Name, Detail: d.Detail, Backups: []string{strings.TrimSuffix(path.Base(d.Name), ".json")}})
	}
	var done int64
	whole := c.Backups
	damaged, err := backup.Verify(ctx, metered(store, o.note), c.All(), o.progress(&done))
	if err == nil && len(damaged) > 0 {
		c, err = backup.Scan(ctx, store) // Rescan: the file may affect other backups too, or its backup may have just been pruned.
	}
	if err != nil {
		return output.Document{}, err
	}
	for _, d := range damaged {
		if spoiled := d.Spoils(c.All()); len(spoiled) > 0 {
			out.Damaged = append(out.Damaged, damagedFile{File: d.Name, Detail: d.Detail, Backups: spoiled})
		} else if o.ID != "" {
			return output.Document{}, fmt.Errorf("backup %s was pruned while it was being read", o.ID)
		}
	}
	segments, inLog, err := archive.Verify(ctx, store, whole, o.progress(&done))
	if err != nil {
		return output.Document{}, err
	}
	out.Segments = segments
	out.Damaged = append(out.Damaged, damagedFiles(inLog)...)
	inErasures, err := archive.VerifyErasures(ctx, store)
	if err != nil {
		return output.Document{}, err
	}
	for _, d := range inErasures {
		out.Damaged = append(out.Damaged, damagedFile{File: d.Name, Detail: d.Detail, Backups: []string{}})
	}
	out.OK = len(out.Damaged) == 0
	return verifiedDocument(out), nil
}

func verifiedDocument(v verifiedBackups) output.Document {
	exit := exitcode.OK
	if !v.OK {
		exit = exitcode.Differs
	}
	return output.Document{Kind: "backup-verify", Value: v, Exit: exit, View: func(bool) output.View {
		read := words.Plural(v.Backups, "backup")
		if v.Segments > 0 {
			read += " and " + words.Plural(v.Segments, "log segment")
		}
		if v.OK {
			return output.View{Headline: read + ", all files are intact"}
		}
		out := output.View{Headline: fmt.Sprintf("%s, %s corrupt or missing", read, words.Plural(len(v.Damaged), "file")), Sections: []output.Section{damageTable(v.Damaged)}}
		for _, d := range v.Damaged {
			out.Notes = append(out.Notes, rangeLines("cannot be restored: ", d.Moments, "")...)
		}
		return out
	}}
}

func damageTable(damaged []damagedFile) output.Section {
	t := kit.Table("file", "spoils", "detail")
	for _, d := range damaged {
		spoils := strings.Join(kit.NamesOf(d.Backups, func(id string) string { return id[:8] }), " ")
		if len(d.Backups) == 0 {
			spoils = "the log"
		}
		if strings.HasPrefix(d.File, "erasures/") {
			spoils = "the list of deleted users"
		}
		kit.AddRow(&t, d.File, spoils, d.Detail)
	}
	return t
}

// completeStoreAndID completes the arguments STORE ID.
func completeStoreAndID(f *kit.Factory) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) == 1 {
			return stores.BackupNames(args[0]).Suggest(cmd, "")
		}
		return kit.FirstArgument(stores.CompleteStore(f))(cmd, args, typed)
	}
}
