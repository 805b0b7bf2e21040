package install

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

func newBundleInstallCmd(f *kit.Factory) *cobra.Command {
	f.Prints("host", "The member on this machine: start, bundle install.", hostAnswer{})
	o := &hostOptions{f: f}
	cmd := &cobra.Command{
		Use:   "install BUNDLE",
		Short: "Install a newer bundle on its host while the member is running",
		Long: `Unpack a bundle on its host. If BUNDLE is "-", it is read from stdin. A running member reloads
its keys and certificates within seconds, and applies changed settings at its next restart. The
command warns if the member would not start with the new files.

A file that was edited on the host is left alone. If the bundle also changes that file, the command
refuses (exit 6). It also refuses another member's bundle, an older bundle, and a bundle that
was written without the latest changes on this host or on the other members.`,
		Example:           "  tidalctl bundle install db1.bundle\n  ssh root@db1.example tidalctl bundle install - < prod/db1.bundle",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: kit.FirstArgument(kit.Files),
		RunE:              func(cmd *cobra.Command, args []string) error { return o.runInstall(cmd.Context(), args[0]) },
	}
	o.addFlags(cmd)
	return f.WithPreview(cmd, func(ctx context.Context, args []string) ([]api.Check, error) {
		in, err := o.plan(ctx, args[0])
		if err != nil {
			return nil, err
		}
		return append(checksOf(in), kit.Effect("%s", effectOf(in))), nil
	})
}

func (o *hostOptions) runInstall(ctx context.Context, path string) error {
	in, err := o.plan(ctx, path)
	if err != nil {
		return ctl.Failed("the bundle was not installed", err)
	}

	first := !exists(filepath.Join(in.Dir, bundle.Settings))
	l := o.nextStart(ctx, in)
	if err := o.install(ctx, l); err != nil {
		return err
	}
	o.updateAgent(ctx, l)

	// Keep the files anyway: the member is still running, a revocation must not wait, and the operator may be
	// about to supply what is missing.
	if l.unfit != nil {
		o.warn(l, "the member would not start with these files; correct that before it restarts: "+l.unfit.Error())
	} else if in.Reconfigures && !in.Fresh {
		o.f.Note("the settings have changed; a running member applies them when it restarts")
	}
	if first {
		o.warn(l, in.Dir+" had no member, so no running member will load these files; use tidalctl start to start one")
	}
	return o.f.Finish(hostDocument(l, "installed"))
}

// nextStart returns how the member would be started after the installation. The result's tidald is empty,
// which skips the configuration check, if no file changes or the start method is unknown, as on a host that
// has never run the member.
func (o *hostOptions) nextStart(ctx context.Context, in *bundle.Installation) *launch {
	l := &launch{Installation: in, unpack: true}
	if in.Dir == bundle.SystemDir && systemd.Runs() {
		if unit, err := systemd.Show(ctx, serviceUnit); err == nil && unit.Loaded {
			l.unit = &unit
		}
	}

	hasRun := !in.Fresh && (l.unit != nil || bundle.StartedWith(in.Dir) != "")
	if hasRun && len(in.Changed) > 0 && o.chooseEnvironment(l) == nil {
		found, _ := staging.FindTidald() // Only a start needs the program.
		l.tidald = cmp.Or(programOf(l.unit), found)
	}
	return l
}

// checksOf returns the warnings of an installation for a dry run.
func checksOf(in *bundle.Installation) (checks []api.Check) {
	for _, warning := range warningsOf(in) {
		checks = append(checks, api.Check{Code: "files", OK: true, Warning: true, Detail: warning})
	}
	return checks
}

func effectOf(in *bundle.Installation) string {
	if len(in.Changed) == 0 {
		return fmt.Sprintf("no file of %s in %s would change", in.Bundle.Member.Name, in.Dir)
	}
	return fmt.Sprintf("%s would get %s for %s", in.Dir, strings.Join(in.Changed, ", "), in.Bundle.Member.Name)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// hostAnswer describes the member on this machine.
type hostAnswer struct {
	Cluster  string   `json:"cluster"`
	Member   string   `json:"member"`
	Endpoint string   `json:"endpoint"`
	Dir      string   `json:"dir"`
	Serial   uint64   `json:"serial"`
	State    string   `json:"state"`   // "installed" if the command starts nothing, or else the phase of the member
	Changed  []string `json:"changed"` // names of files
	// Warnings lists effects that the operator may not expect, such as files that would keep the member from
	// starting.
	Warnings []string `json:"warnings,omitempty"`
}

func hostDocument(l *launch, state string) output.Document {
	m := l.Bundle.Manifest
	a := hostAnswer{
		Cluster: m.Cluster, Member: m.Member.Name, Endpoint: m.Member.URL(), Dir: l.Dir, Serial: m.Serial, State: state,
		Changed: append([]string{}, l.Changed...), Warnings: l.warnings,
	}
	return output.Document{Kind: "host", Value: a, Names: []string{a.Member}, View: func(bool) output.View {
		t := kit.Table("member", "cluster", "state", "directory", "changed")
		kit.AddRow(&t, a.Member, a.Cluster, a.State, a.Dir, cmp.Or(strings.Join(a.Changed, ", "), "-"))
		return output.View{Sections: []output.Section{t}}
	}}
}
