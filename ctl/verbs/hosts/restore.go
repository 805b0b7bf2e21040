package hosts

import (
	"context"
	"path"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/backup/crypt"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

type restoreOptions struct {
	f *kit.Factory

	Source   string
	Identity string
	Without  []string
	Again    string
	Abandon  bool
	Confirm  string
}

func newRestoreCmd(f *kit.Factory) *cobra.Command {
	f.Prints("hosts-restore-abandoned", "A restore that was abandoned: hosts restore --abandon.", abandonedRestore{})
	f.Prints("hosts-restore", "A cluster that was restored: hosts restore.", restoredCluster{})
	o := &restoreOptions{f: f}
	cmd := &cobra.Command{
		Use:   "restore STORE[@ID|MOMENT]",
		Short: "Restore the whole cluster from a backup",
		Long: `Replace the cluster with a new one that has a backup's data. All later writes are lost.

STORE is a bucket or an absolute path on the hosts, at least one of which must be able to read it.
STORE alone means STORE@latest: the newest full backup and all of the log after it. For an earlier
point, follow the @ with a timestamp with a time zone, index=N, or the id of a full backup.

Before it stops anything, the command checks the hosts, refreshes the keys and members from them, asks
you to type the cluster's name, and puts a verified copy of the backup on one voter's host. It then
stops the members, and moves their data aside. That voter restores the backup, and the others get the
data from it. The old data is never deleted. A new machine needs only the Tidal package. Backups
resume by themselves if the new cluster replaces the one that owns their store.

After an error or an interruption, rerun the command to finish the restore, or pass --abandon to put
the old data back. Once the new cluster serves, both are refused, because they would discard newer
writes.

Exit 0: restored, or abandoned. 3: begun, but not finished. 6: refused; no member was stopped.
124: the members were not ready within --timeout. By default, there is no time limit.`,
		Example: `  tidalctl hosts restore /backups/orders --dry-run
  tidalctl hosts restore /backups/orders@2026-12-25T14:02:59Z
  tidalctl hosts restore s3://backups/orders --identity identity.key --confirm=prod
  tidalctl hosts restore --abandon`,
		Annotations:       ctl.ImpactDestroy.Annotation(),
		Args:              o.checkArgs,
		ValidArgsFunction: kit.FirstArgument(stores.CompleteBackup(f)),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Source = strings.Join(args, "")
			if err := o.run(cmd.Context()); err != nil {
				return ctl.Failed(o.notDone(), o.explained(err))
			}
			return nil
		},
	}

	flags := cmd.Flags()
	flags.StringVar(&o.Identity, "identity", "", "decrypt the store with this age identity `file`, which is on this machine")
	flags.StringSliceVar(&o.Without, "without", nil, "leave out this `member`, whose host is gone")
	flags.StringVar(&o.Again, "again", "", "start over, discarding the result of the restore with this `id`")
	flags.BoolVar(&o.Abandon, "abandon", false, "undo an unfinished restore, and put the old data back; STORE is then optional")
	flags.StringVar(&o.Confirm, "confirm", "", "the cluster's `name`, to skip the prompt")
	cmd.MarkFlagsMutuallyExclusive("abandon", "again")
	kit.FlagFiles(cmd, "identity")
	offerMembers(f).Complete(cmd, "without")

	return f.WithPreview(cmd, func(ctx context.Context, args []string) ([]api.Check, error) {
		o.Source = strings.Join(args, "")
		d, err := f.Dirs().Open("")
		if err != nil {
			return nil, err
		}
		r, files, err := o.prepare(ctx, d)
		if err == nil {
			err = r.Repetition()
		}
		if err != nil {
			return nil, o.explained(err)
		}
		return o.checks(r, files), nil
	})
}

func (o *restoreOptions) checkArgs(cmd *cobra.Command, args []string) error {
	if o.Abandon {
		return cobra.MaximumNArgs(1)(cmd, args)
	}
	return cobra.ExactArgs(1)(cmd, args)
}

func (o *restoreOptions) notDone() string {
	if o.Abandon {
		return "the restore was not abandoned"
	}
	return "the cluster was not restored"
}

func (o *restoreOptions) checks(r *restoration.Restore, files *restoreFiles) []api.Check {
	if o.Abandon {
		return abandonChecks(r)
	}
	return restoreChecks(r, files.job)
}

func (o *restoreOptions) run(ctx context.Context) error {
	if err := o.f.MayChange(); err != nil {
		return err
	}
	d, err := o.f.Dirs().Open("")
	if err != nil {
		return err
	}
	lock, err := (&task{f: o.f}).lock(ctx, d)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }() // The file has no content.

	r, files, err := o.prepare(ctx, d)
	if err != nil {
		return err
	}
	if r.HasEnded() {
		return o.ended(r.Run(ctx, files))
	}
	if err := o.confirm(ctx, r, files); err != nil {
		return err
	}

	if o.Abandon {
		if err := r.Abandon(ctx, files); err != nil {
			return o.unfinished(r, err)
		}
		return o.f.Finish(abandonedDocument(r))
	}

	if err := r.Run(ctx, files); err != nil {
		return o.unfinished(r, err)
	}
	return o.f.Finish(restoredDocument(r, o.awaitBackups(ctx, r, files.job)))
}

// prepare plans the restore and checks the hosts. It changes nothing, not even the directory.
func (o *restoreOptions) prepare(ctx context.Context, d *setup.Dir) (*restoration.Restore, *restoreFiles, error) {
	options, err := o.parse()
	if err != nil {
		return nil, nil, err
	}
	runner, err := o.f.Hosts().Runner(d)
	if err != nil {
		return nil, nil, err
	}
	options.Hosts = restoration.Over(runner)

	files := &restoreFiles{f: o.f, runner: runner, original: d}
	cluster, err := files.survey(ctx)
	if err == nil && !o.Abandon {
		err = files.requireStopped(o.Without, "stop tidald and tidal-backup on its host, or keep it by omitting --without; if a restore without it is unfinished, --abandon that first")
	}
	if err != nil {
		return nil, nil, err
	}
	options.HasLeader = files.job.Roster.HasLeader()

	prepare := restoration.Prepare
	if o.Abandon {
		prepare = restoration.PrepareAbandon
	}
	r, err := prepare(ctx, cluster, options)
	if err != nil {
		return nil, nil, err
	}

	files.restore = r
	if o.Abandon || r.HasEnded() { // Neither creates a cluster, so the directory is not adapted.
		return r, files, nil
	}

	// An unfinished restore may have left out more members than this command line does.
	if err := files.requireStopped(r.Without, "the unfinished restore leaves it out, so stop tidald and tidal-backup on its host, or keep it with --abandon"); err != nil {
		return nil, nil, err
	}

	if err := files.adapt(); err != nil {
		return nil, nil, err
	}
	return r, files, r.Check(ctx, files)
}

// parse converts the command line to a restore's options.
func (o *restoreOptions) parse() (restoration.Options, error) {
	options := restoration.Options{Without: o.Without, Again: o.Again, Timeout: o.f.Timeout(0), Note: o.f.Note}
	if o.Abandon && o.Source == "" {
		return options, nil
	}

	store, target, err := archive.Split(o.Source)
	if err != nil {
		return options, kit.BadArgument(err.Error(), "tidalctl hosts restore --help")
	}

	// A repeated command must be recognized however it is spelled.
	switch {
	case place.IsBucket(store):
		options.Store = strings.TrimRight(store, "/")
	case path.IsAbs(store):
		options.Store = path.Clean(store)
	default:
		return options, kit.BadArgument("the store is read on the hosts, so it must be an absolute path or s3://BUCKET/PREFIX", "tidalctl hosts restore --help")
	}
	options.Source = options.Store + "@" + target.String()

	if o.Identity != "" {
		options.Identity, err = crypt.ReadIdentityLines(o.Identity)
		if err != nil {
			return options, kit.BadArgument("--identity: " + err.Error())
		}
	}
	return options, nil
}

// confirm prints the plan, and asks for confirmation unless the run only continues another. The plan is printed
// even with --confirm, because it may be the only record of which keys became valid.
func (o *restoreOptions) confirm(ctx context.Context, r *restoration.Restore, files *restoreFiles) error {
	var lines []string
	for _, check := range o.checks(r, files) {
		if check.Warning {
			check.Detail = "warning: " + check.Detail
		}
		lines = append(lines, check.Detail)
	}

	prompts := !r.Continues() && o.Confirm == "" && o.f.CanAsk()
	if !prompts {
		for _, line := range lines {
			o.f.Note(line)
		}
	}
	if r.Continues() && o.Confirm == "" {
		return nil
	}
	return o.f.ConfirmName(ctx, o.Confirm, files.original.Name, ctl.Lines(lines...))
}
