package backup

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

func newBackupListCmd(f *kit.Factory) *cobra.Command {
	f.Prints("backup-list", "The backups in a store: backup list.", backupList{})
	o := &backupOptions{f: f}
	return &cobra.Command{
		Use:               "list [STORE]",
		Short:             "List the backups in a store, newest first",
		Long:              "List the backups in a store, newest first, and the time ranges available for point-in-time\nrecovery. The default is the context's backup store.",
		Example:           "  tidalctl backup list /backups/orders",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: kit.FirstArgument(stores.CompleteStore(f)),
		RunE: func(cmd *cobra.Command, args []string) error {
			args = append(args, f.Selection().Backups())[:1]
			if args[0] == "" {
				return kit.BadArgument("want tidalctl backup list STORE, or a context with a backup store", "tidalctl help contexts")
			}
			return o.run("the backups could not be listed", runBackupList)(cmd, args)
		},
	}
}

// backupList is the output of "backup list".
type backupList struct {
	Backups []backup.Backup `json:"backups"`
	Ranges  []archive.Range `json:"ranges"` // newest first
}

func runBackupList(ctx context.Context, o *backupOptions) (output.Document, error) {
	store, c, err := o.scan(ctx)
	if err != nil {
		return output.Document{}, err
	}
	if len(c.All()) == 0 {
		return output.Document{}, &c.Damaged[0]
	}
	o.noteDamage(c)
	segments, err := archive.List(ctx, store)
	if err != nil {
		return output.Document{}, err
	}
	return backupsDocument(c.All(), archive.Ranges(c.Backups, segments)), nil
}

func backupsDocument(all []backup.Backup, ranges []archive.Range) output.Document {
	return output.Document{Kind: "backup-list", Value: backupList{all, append([]archive.Range{}, ranges...)}, Names: kit.NamesOf(all, func(b backup.Backup) string { return b.ID }), View: func(bool) output.View {
		t := kit.Table("backup", "taken", "index>", "size>", "new>", "version")
		for _, b := range all {
			kit.AddRow(&t, b.Short(), b.TakenAt.Truncate(time.Second).Format(time.RFC3339), words.Count(b.Index), words.Bytes(b.Bytes), words.Bytes(b.NewBytes), b.Version)
		}
		v := output.View{Sections: []output.Section{t}, Notes: staging.PartialNotes(all)}
		if len(ranges) > 0 {
			v.Sections = append(v.Sections, rangesTable("Moments that can be restored", ranges))
		}
		return v
	}}
}
