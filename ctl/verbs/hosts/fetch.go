package hosts

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/hostaccess"
	"github.com/tidaldb/tidal/daemon/api"
)

const notFetched = "the directory was not written"

type fetchOptions struct {
	f *kit.Factory

	ssh.Way
	Path, CAFile, CAKeyFile string
	Override                []string
}

func newFetchCmd(f *kit.Factory) *cobra.Command {
	o := &fetchOptions{f: f}
	cmd := &cobra.Command{
		Use:   "fetch NAME HOST...",
		Short: "Recreate the cluster directory and context from a host",
		Long: `Create the cluster directory and the context NAME from the files on the hosts. Use this to set up
a second operator, replace a lost directory, or adopt a cluster that was set up by hand. HOST has
the form [MEMBER=]HOST, and the other hosts are discovered from the first one that responds.
Nothing changes on the hosts, and --via is saved as it is by "tidalctl hosts set".

The CA's private key is not stored on any host. Without --ca-file and --ca-key-file, you can
change keys and settings from this directory, but cannot renew certificates or add members.`,
		Example: `  tidalctl hosts fetch prod db1.example db2.example
  tidalctl hosts fetch prod db1.example --via 'ssh bob@{host} sudo' --ca-file authority.pem --ca-key-file authority.key`,
		Annotations:       ctl.ImpactChange.Annotation(),
		ValidArgsFunction: cobra.NoFileCompletions,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) < 2 {
				return errors.New("name the cluster and one of its hosts, as in: tidalctl hosts fetch prod db1.example")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.run(cmd.Context(), args[0], args[1:]); err != nil {
				return ctl.Failed(notFetched, err)
			}
			return nil
		},
	}
	addWayFlags(cmd, &o.Way)
	cmd.Flags().StringVar(&o.Path, "dir", "", "write to this `directory`; default: the directory of the context NAME, or else NAME")
	cmd.Flags().StringVar(&o.CAFile, "ca-file", "", "the cluster's CA certificate `file`")
	cmd.Flags().StringVar(&o.CAKeyFile, "ca-key-file", "", "the CA's private key `file`")
	kit.OverrideFlag(cmd, &o.Override, hostaccess.CodeRevoked)
	kit.FlagFiles(cmd, "dir", "ca-file", "ca-key-file")

	return f.WithPreview(cmd, func(ctx context.Context, args []string) ([]api.Check, error) {
		if _, _, err := o.fetch(ctx, args[0], args[1:], "--dry-run"); err != nil {
			return nil, err
		}
		return []api.Check{kit.Effect("the cluster directory and the context %s would be written from a host's files", args[0])}, nil
	})
}

func (o *fetchOptions) run(ctx context.Context, name string, hosts []string) error {
	runner, members, err := o.fetch(ctx, name, hosts)
	if err != nil {
		return err
	}

	// The context has only just been written.
	f := o.f.InContext(name)
	d, err := f.Dirs().Open("")
	if err != nil {
		return err
	}

	// Another command may have changed the connection settings while the files were being fetched.
	if _, err := ssh.Update(d, func() (ssh.Ways, error) { return o.waysOf(name, members), nil }); err != nil {
		return kit.Halfway(notStored, err, "the directory was written; it is safe to rerun the command")
	}
	return list(ctx, o.f, d, f.Hosts().JobOptions(runner, true))
}

// fetch passes a host's files to "tidalctl init --from". It returns the runner that it connected with, and
// the members parsed from hosts.
func (o *fetchOptions) fetch(ctx context.Context, name string, hosts []string, flags ...string) (*ssh.Runner, []bundle.Member, error) {
	if err := errors.Join(bundle.CheckName("cluster", name), o.Check()); err != nil {
		return nil, nil, kit.BadArgument(err.Error())
	}
	var members []bundle.Member
	for _, host := range hosts {
		m, err := bundle.ParseMember(host)
		if err != nil {
			return nil, nil, kit.BadArgument(err.Error() + "; specify the user in --via")
		}
		members = append(members, m)
	}

	runner := o.f.Hosts().RunnerWith(o.waysOf(name, members))
	archive, err := firstArchive(ctx, runner, members)
	if err != nil {
		return nil, nil, err
	}

	archive, err = job.Latest(ctx, runner, archive)
	if err != nil {
		return nil, nil, err
	}

	streams := *o.f.IO
	streams.In = bytes.NewReader(archive)
	streams.InTTY = false
	streams.Out = io.Discard
	root := ctl.NewRoot(o.f.Fork(&streams), o.f.Tree)
	args := []string{"init", name, "--from=-", "--ca-file=" + o.CAFile, "--ca-key-file=" + o.CAKeyFile}
	if o.Path != "" {
		args = append(args, "--dir="+o.Path)
	}
	for _, check := range o.Override {
		args = append(args, "--override="+check)
	}
	root.SetArgs(append(args, flags...))
	return runner, members, root.ExecuteContext(ctx)
}

// waysOf returns the connection settings from the flags, applied on top of an existing directory's settings.
func (o *fetchOptions) waysOf(name string, members []bundle.Member) (ways ssh.Ways) {
	if former, err := o.f.InContext(name).Dirs().Open(o.Path); err == nil {
		if stored, err := ssh.Load(former); err == nil {
			ways = stored
		}
	}

	ways.Dir = cmp.Or(o.Dir, ways.Dir)
	if o.Via == "" || o.NamesHost() {
		ways.Via = cmp.Or(o.Via, ways.Via)
		return ways
	}

	// A command such as sudo reaches only one host, so it must not apply to the others.
	if ways.Members == nil {
		ways.Members = map[string]ssh.Way{}
	}
	ways.Members[members[0].Name] = ssh.Way{Via: o.Via}
	return ways
}

// firstArchive returns an archive from the first host that has a member's files.
func firstArchive(ctx context.Context, runner *ssh.Runner, members []bundle.Member) ([]byte, error) {
	var reasons []string
	for _, m := range members {
		archive, runErr := runner.Archive(ctx, m)
		if err := context.Cause(ctx); err != nil {
			return nil, err
		}

		_, err := setup.ReadSource("-", bytes.NewReader(archive))
		if err == nil && !ssh.IsUnreached(runErr) {
			return archive, nil
		}
		reasons = append(reasons, m.Host()+": "+cmp.Or(runErr, err).Error())
	}

	return nil, noHost(notFetched, strings.Join(reasons, "; "), "tidalctl hosts fetch --help")
}
