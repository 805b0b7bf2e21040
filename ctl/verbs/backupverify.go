package verbs

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/tui/words"
)

func newBackupVerifyCmd(f *ctl.Factory) *cobra.Command {
	o := &backupOptions{f: f}
	return o.Keys.addIdentity(&cobra.Command{
		Use:   "verify STORE [ID]",
		Short: "Read every file of the backups and compare its checksum",
		Long: `Read every file of the backups in a store, or of one of them, and compare its checksum.
A damaged file is listed with every backup that it spoils.

Exit 0: all are sound. 12: a file is damaged or missing.`,
		Example:     "  tidalctl backup verify /backups/orders\n  tidalctl backup verify /backups/orders 7c1f20aa",
		Annotations: ctl.ImpactRead.Annotation(),
		Args:        cobra.RangeArgs(1, 2),
		RunE:        o.run("the backups were not verified", runBackupVerify),
	})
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
	out := verifiedBackups{Backups: len(c.All()) + len(c.Damaged), Damaged: []damagedFile{}}
	for _, d := range c.Damaged {
		out.Damaged = append(out.Damaged, damagedFile{d.Name, d.Detail, []string{strings.TrimSuffix(path.Base(d.Name), ".json")}})
	}
	var done int64
	damaged, err := backup.Verify(ctx, store, c.All(), o.progress(&done))
	if err == nil && len(damaged) > 0 {
		c, err = backup.Scan(ctx, store) // A file may spoil other backups too, or have been pruned with its own meanwhile.
	}
	if err != nil {
		return output.Document{}, err
	}
	for _, d := range damaged {
		if spoiled := d.Spoils(c.All()); len(spoiled) > 0 {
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
