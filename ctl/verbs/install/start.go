package install

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	notStarted = "the member was not started"
	// systemDataDir is the data directory of tidald.service.
	systemDataDir = "/var/lib/tidal"
)

type startOptions struct {
	hostOptions

	Foreground bool
	NewCluster bool
	Restart    bool

	previewing bool // nothing may change
	// restores is set if a restore starts the member. That declares all members, as NewCluster does, but only the backup
	// in the founder's data directory may create the cluster.
	restores bool
}

// launch is a validated plan for starting the member. For "bundle install", it describes the next start,
// which that command does not perform.
type launch struct {
	*bundle.Installation
	unpack bool // if false, the files in Dir are left unchanged

	unit    *systemd.Unit     // nil if the member runs in the foreground
	tidald  string            // the path of the program
	env     map[string]string // tidald's variables, in addition to this process's
	dataDir string
	hadData bool
	// permit is set if the member may create the cluster together with the others.
	permit bool

	unfit    error    // why tidald rejects the installed files; nil if it accepts them or did not check
	warnings []string // for the structured output

	// restartRefusal, if not nil, is returned once the files are installed.
	restartRefusal error

	responds bool             // the member responds on this machine
	restarts bool             // the service is running, and must be stopped first
	waiting  *api.LocalStatus // set if a foreground member is only waiting for permission to bootstrap
}

// NewStartCmd makes "tidalctl start".
func NewStartCmd(f *kit.Factory) *cobra.Command {
	o := &startOptions{hostOptions: hostOptions{f: f}}
	cmd := &cobra.Command{
		Use:   "start [BUNDLE]",
		Short: "Start a member on this machine from its bundle",
		Long: `Unpack a bundle written by "tidalctl init" or "tidalctl bundle add", and start its member. BUNDLE may be
"-" for stdin, and can be omitted once it has been unpacked. The command is safe to rerun.

When run as root on a machine with the Tidal package, it enables and starts tidald.service, and exits with 0
only once the service is running with these files. It fixes the ownership and permissions of the files and the data.
If the settings, the environment or the unit have changed, it restarts a member that is waiting
or partitioned. A member that is serving in a cluster of three or more voters is restarted only with --restart,
which is meant for "tidalctl rolling restart --exec". Without that flag the command exits with 6, but still
installs a bundle that revokes a credential.

Without the service, the command runs "tidald serve" in the foreground until it is stopped. Put additional
environment variables in tidald.env in the member's directory.

The members bootstrap the cluster only on their first start on each host, within a day of init.
After that, a member with an empty disk joins the others or waits, so you can safely reuse its bundle to
replace a lost disk. To start over, pass --new-cluster on each host. All
members listed in the bundle then take part, including any that were added later.`,
		Example: `  tidalctl start db1.bundle
  tidalctl start db1.bundle --foreground --data-dir /mnt/tidal
  tidalctl start --new-cluster`,
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: kit.FirstArgument(kit.Files),
		RunE:              func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), args) },
	}
	o.addFlags(cmd)
	flags := cmd.Flags()
	flags.StringVar(&o.DataDir, "data-dir", "", "the data `directory`, remembered for later starts; default: /var/lib/tidal for root, ~/.local/state/tidal, or data in --dir")
	flags.BoolVar(&o.Foreground, "foreground", false, "run tidald in this process, even if the service is installed")
	flags.BoolVar(&o.NewCluster, "new-cluster", false, "let the member create a new cluster with the others, if all their disks are empty")
	flags.BoolVar(&o.Restart, "restart", false, "restart the service if it is running, even if it is serving")
	kit.FlagFiles(cmd, "data-dir")
	return f.WithPreview(cmd, o.preview)
}

func (o *startOptions) preview(ctx context.Context, args []string) ([]api.Check, error) {
	o.previewing = true
	l, err := o.check(ctx, args)
	if err != nil {
		return nil, err
	}

	how := "in the foreground"
	if l.unit != nil {
		how = "as " + serviceUnit
	}
	effect := fmt.Sprintf("%s would start %s, with its data in %s", l.Bundle.Member.Name, how, l.dataDir)
	if l.restarts {
		effect += ", after being stopped"
	}
	if l.permit {
		effect += ", and may create the cluster"
	}
	return append(checksOf(l.Installation), kit.Passed("files", "%s", effectOf(l.Installation)), kit.Effect("%s", effect)), nil
}

func (o *startOptions) run(ctx context.Context, args []string) error {
	l, err := o.check(ctx, args)
	if err != nil {
		return ctl.Failed(notStarted, err)
	}

	former := l.Former()
	if err := o.install(ctx, l); err != nil {
		return err
	}
	if l.unfit != nil {
		return o.unusable(l, former)
	}

	o.updateAgent(ctx, l)
	if l.restartRefusal != nil {
		return &ctl.ActionError{
			What: "the member was not restarted", Err: l.restartRefusal, Effect: api.EffectApplied,
			State: "the bundle was installed, because it revokes a credential; the member reloads its keys within seconds",
		}
	}

	if l.unit != nil {
		return o.startService(ctx, l)
	}
	return o.startInForeground(l)
}

// halfway returns the error for a start that failed after unpacking its files.
func (l *launch) halfway(err error) error {
	return kit.Halfway(notStarted, err, "its files are in "+l.Dir+"; it is safe to rerun the command")
}

// unusable returns the error for a start whose files tidald rejects. It restores the previous files, if there
// are any, because the member would not survive its next restart with the new ones.
func (o *startOptions) unusable(l *launch, former *bundle.Installation) error {
	err := l.unfit
	again := l.commandPrefix(o.f) + "tidalctl start"
	if former == nil || len(l.Changed) == 0 {
		return &ctl.ActionError{
			What: notStarted, Err: err, Effect: api.EffectApplied, State: "its files are in " + l.Dir, Try: []string{again + "  # once that is corrected"},
		}
	}
	if failed := former.Apply(groupOf(l.Dir, l.unit)); failed != nil {
		return l.halfway(errors.Join(err, failed))
	}

	try := []string{ctl.Elsewhere("tidalctl bundle write", "you ran init, once that is corrected; then rerun the command")}
	if name := former.Bundle.Member.Name; name != l.Bundle.Member.Name && l.unit != nil {
		moveAway := fmt.Sprintf("sudo systemctl stop tidald && sudo mv -T %s %s", words.Quote(l.dataDir), words.Quote(l.dataDir+"."+name))
		try = []string{moveAway + "  # only if " + name + " does not belong on this host; then rerun the command"}
	}
	return &ctl.ActionError{What: notStarted, Err: err, State: "nothing changed: " + l.Dir + " was restored to its previous state", Try: try}
}

// check plans the start, and changes nothing.
func (o *startOptions) check(ctx context.Context, args []string) (*launch, error) {
	l, err := o.files(ctx, args)
	if err != nil {
		return nil, err
	}
	if o.NewCluster || o.restores {
		joined := l.Bundle.Joins
		if err := l.Declare(); err != nil {
			return nil, &cmderr.ConfigError{Where: l.Dir, Err: err}
		}
		l.unpack = l.unpack || len(l.Changed) > 0 || joined != l.Bundle.Joins
	}

	l.tidald, err = staging.FindTidald()
	if err != nil {
		return nil, err
	}
	if err := o.chooseService(ctx, l); err != nil {
		return nil, err
	}
	if err := o.chooseEnvironment(l); err != nil {
		return nil, err
	}
	if err := o.checkAddress(ctx, l); err != nil {
		return nil, err
	}

	l.hadData = bundle.HasData(l.dataDir)
	if former := bundle.StartedWith(l.Dir); former != "" && !l.hadData && bundle.HasData(former) {
		o.f.Note("warning: the member's data is in " + former + ", and " + l.dataDir + " is empty, so the cluster will replace the member")
	}

	switch {
	case o.Restart && l.unit == nil:
		return nil, kit.BadArgument("--restart is for " + serviceUnit + ", but the member would run in the foreground")
	case o.NewCluster && l.Bundle.Joins:
		return nil, &cmderr.RefusedError{Code: "not_declared", Detail: l.Bundle.Member.Name + " is not among the members that its bundle lists, so it can only join a cluster",
			Try: []string{
				ctl.Elsewhere("tidalctl bundle write", "you ran init; then rerun the command on every host with its new bundle"),
				l.commandPrefix(o.f) + "tidalctl start  # or, to join later", l.commandPrefix(o.f) + "tidalctl join",
			}}
	case o.NewCluster && l.hadData:
		return nil, &cmderr.RefusedError{Code: "has_data", Detail: l.dataDir + " already contains a cluster's data; to create a new cluster, stop the member and move the directory away"}
	}

	first := l.Bundle.MayCreate(bundle.StartedWith(l.Dir) != "", time.Now())
	l.permit = !l.hadData && !o.restores && (first || o.NewCluster)
	if l.unit != nil {
		return l, o.checkService(ctx, l)
	}
	return l, o.checkForeground(ctx, l)
}

// files returns a launch for the bundle in args, or else for the installed bundle.
func (o *startOptions) files(ctx context.Context, args []string) (*launch, error) {
	var removals bundle.Removals
	if len(args) > 0 {
		in, err := o.plan(ctx, args[0])
		conflict, refused := errors.AsType[*cmderr.RefusedError](err)
		if !refused || conflict.Code != bundle.CodeOlderBundle {
			return &launch{Installation: in, unpack: true}, err
		}

		// The original start command must keep working after a rotation has made its bundle outdated.
		o.f.Note(conflict.Detail + "; keeping the newer files")
		if older, ok := errors.AsType[*olderBundleError](err); ok {
			removals = older.removals
		}
	}

	dir, err := o.hostDir()
	if err == nil {
		err = o.checkUser(dir)
	}
	if err != nil {
		return nil, err
	}

	manifest, err := bundle.Installed(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, kit.BadArgument("no bundle was unpacked into "+dir+"; pass the file that tidalctl init wrote for this host, "+
			"or set up a replaced host with tidalctl members add", "tidalctl start BUNDLE")
	}
	if err == nil {
		err = manifest.TakeRemovals(removals)
	}
	return &launch{Installation: &bundle.Installation{Dir: dir, Bundle: &bundle.Bundle{Manifest: manifest}}}, err
}

// permitNewCluster allows the member to bootstrap if l.permit is set, and records that it has been started on
// this host.
func (l *launch) permitNewCluster() error {
	if l.permit {
		if err := bundle.PermitNewCluster(l.dataDir); err != nil {
			return err
		}
	}
	return bundle.MarkStarted(l.Dir, l.dataDir)
}

// adviseNext prints what a member without data is waiting for.
func (o *startOptions) adviseNext(l *launch) {
	switch {
	case l.hadData:
	case l.Bundle.JoinsAsNonVoter():
		o.f.Note("next, run on this host: " + l.commandPrefix(o.f) + "tidalctl join --non-voter --seed " + l.Bundle.Seed)
	case l.Bundle.Joins:
		o.f.Note("next, run on this host: " + l.commandPrefix(o.f) + "tidalctl join --seed " + l.Bundle.Seed)
	case l.permit || exists(filepath.Join(l.dataDir, api.NewClusterFile)):
		o.f.Note("the member is waiting for the others; unless the cluster already exists, it is created once all its members have started")
	default:
		o.f.Note("the disk is empty, so the member joins the others; if none of them has data, create a new cluster by running this on each host: " +
			l.commandPrefix(o.f) + "tidalctl start --new-cluster")
	}
}

// commandPrefix returns the prefix that a suggested command needs in order to find this member.
func (l *launch) commandPrefix(f *kit.Factory) string {
	switch {
	case l.Dir != contexts.HostDir(f.Env):
		return "TIDAL_CONFIG=" + words.Quote(filepath.Join(l.Dir, bundle.Settings)) + " "
	case f.UnderSudo():
		return "sudo "
	}
	return ""
}
