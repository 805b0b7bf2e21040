package install

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/hoststep"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/hosts/restoration/onhost"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// NewStepCmd makes the hidden command through which another tidalctl calls a step on this host. backups is the step that
// prepares the backup agent.
func NewStepCmd(f *kit.Factory, backups hoststep.Handler) *cobra.Command {
	handlers := hoststep.Handlers{
		hoststep.Backups:  backups,
		hoststep.Inspect:  hoststep.Handle(inspectHost),
		hoststep.Withdraw: hoststep.Handle(withdrawMember),
	}
	for _, step := range restoration.Steps {
		handlers[string(step)] = hoststep.Handle(func(ctx context.Context, request restoration.Request) (restoration.Response, error) {
			return runRestoreStep(ctx, f, step, request)
		})
	}

	cmd := &cobra.Command{
		Use:   "restore-step STEP",
		Short: "Carry out one step of another tidalctl's command on this host",
		Long: `Commands such as "tidalctl hosts restore" run this command on the hosts. It reads a JSON request from stdin
and writes a JSON response to stdout. It is not meant to be run by hand.`,
		Example:           "  tidalctl backup restore-step inspect",
		Hidden:            true,
		Annotations:       ctl.ImpactDestroy.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			handle, isKnown := handlers[args[0]]
			switch {
			case !isKnown:
				return errors.New("unknown step " + args[0] + "; use the same release of Tidal on this host and on your own machine")
			case f.IO.InTTY:
				return errors.New("stdin does not contain a request from another tidalctl")
			}
			return handle(cmd.Context(), f.IO.In, f.IO.Out)
		},
	}
	return f.WithPreview(cmd, func(context.Context, []string) ([]api.Check, error) {
		return nil, kit.BadArgument("a step depends on the previous ones, so only a whole restore has a dry run", "tidalctl hosts restore --help")
	})
}

// openService returns the unit of this host's member, and its data directory.
func openService(ctx context.Context) (unit systemd.Unit, dataDir string, err error) {
	noService := errors.New("this host does not have " + serviceUnit + "; install the package, or follow the steps that tidalctl backup restore prints")
	if !systemd.Runs() {
		return unit, "", noService
	}
	if os.Geteuid() != 0 {
		return unit, "", errors.New("tidalctl does not run as root on this host; see tidalctl hosts set --help")
	}

	unit, err = systemd.Show(ctx, serviceUnit)
	switch {
	case err != nil:
		return unit, "", err
	case !unit.Loaded:
		return unit, "", noService
	}

	variables, err := unit.Variables()
	dataDir = cmp.Or(unit.Flag("--data-dir", variables), variables[envDataDir], systemDataDir)
	return unit, filepath.Join("/", dataDir), err // A service's default working directory is /.
}

func inspectHost(ctx context.Context, _ struct{}) (found hoststep.Inspection, _ error) {
	_, dataDir, err := openService(ctx)
	found.Report.DataDir = dataDir
	found.Report.HasData = bundle.HasData(dataDir)
	found.Report.Capabilities = ident.Supported.Names()
	return found, err
}

// withdrawMember stops a member that has not joined any cluster.
func withdrawMember(ctx context.Context, _ struct{}) (struct{}, error) {
	_, dataDir, err := openService(ctx)
	switch {
	case err != nil:
		return struct{}{}, err
	case bundle.HasData(dataDir):
		return struct{}{}, errors.New(dataDir + " has data, so the member may have joined")
	}
	return struct{}{}, systemd.Do(ctx, serviceUnit, "disable", "--now")
}

func runRestoreStep(ctx context.Context, f *kit.Factory, step restoration.Step, request restoration.Request) (restoration.Response, error) {
	unit, dataDir, err := openService(ctx)
	if err != nil {
		return restoration.Response{}, err
	}
	disk, err := onhost.DiskOf(dataDir)
	if err != nil {
		return restoration.Response{}, err
	}
	user, group, err := unit.IDs()
	if err != nil {
		return restoration.Response{}, err
	}

	service := restoredService{f: f, unit: unit, disk: disk}
	host := onhost.Host{Dir: bundle.SystemDir, User: user, Group: group, Disk: disk, Service: service, Backups: onhost.AgentBackups{}}
	return host.Do(ctx, step, request)
}
