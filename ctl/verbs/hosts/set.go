package hosts

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

const notStored = "the connection settings were not saved"

type setOptions struct {
	f *kit.Factory

	ssh.Way
	Reset bool
}

// addWayFlags adds the --via and --host-dir flags to cmd.
func addWayFlags(cmd *cobra.Command, way *ssh.Way) {
	cmd.Flags().StringVar(&way.Via, "via", "", "`command` prefix that runs its arguments as root on a host; default: "+ssh.DefaultVia)
	cmd.Flags().StringVar(&way.Dir, "host-dir", "", "the member's configuration `directory` on a host; default: /etc/tidal")
}

func newSetCmd(f *kit.Factory) *cobra.Command {
	o := &setOptions{f: f}
	cmd := &cobra.Command{
		Use:   "set [MEMBER] --via COMMAND",
		Short: "Configure how to connect to all hosts, or to one",
		Long: `Configure how tidalctl connects to the hosts, and then test each connection. With MEMBER, the
setting applies only to that member's host.

--via is a command prefix that runs its arguments as root on a host and forwards stdin.
{host} is replaced with the member's host, and {name} with its name. The command is run directly,
without a shell. The only programs that tidalctl runs through it are tar and tidalctl.

If sudo needs a password, tidalctl prompts for it once per command and never stores it.
Without a terminal, both sudo and ssh must work without prompting. Each command logs in to a host
only once, unless your ssh configuration enables ControlMaster or sets a ControlPath.

These settings are saved in the cluster directory and not in the bundles, so each operator has their own.`,
		Example: `  tidalctl hosts set --via 'ssh -J bastion admin@{host} sudo'
  tidalctl hosts set --via 'ssh root@{name}.mgmt.example'
  tidalctl hosts set db1 --via sudo
  tidalctl hosts set db1 --reset`,
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: offerMembers(f).First,
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := o.openDir()
			if err != nil {
				return ctl.Failed(notStored, err)
			}
			ways, err := ssh.Update(d, func() (ssh.Ways, error) { return o.plan(d, args) })
			if err != nil {
				return ctl.Failed(notStored, err)
			}

			f.Note("the connection settings are saved in " + d.File(ssh.File))
			return list(cmd.Context(), f, d, f.Hosts().JobOptions(f.Hosts().RunnerWith(ways), true))
		},
	}
	addWayFlags(cmd, &o.Way)
	cmd.Flags().BoolVar(&o.Reset, "reset", false, "remove MEMBER's override or, without MEMBER, restore the defaults")

	return f.WithPreview(cmd, func(_ context.Context, args []string) ([]api.Check, error) {
		d, err := o.openDir()
		if err != nil {
			return nil, err
		}
		ways, err := o.plan(d, args)
		if err != nil {
			return nil, err
		}

		var checks []api.Check
		for _, m := range d.Members {
			words, err := ways.To(m.Name).Words(m)
			if err != nil {
				return nil, err
			}
			checks = append(checks, kit.Passed("host", "%s would be reached with: %s", m.Name, strings.Join(words, " ")))
		}
		return append(checks, kit.Effect("the connection settings would be saved in %s", d.File(ssh.File))), nil
	})
}

// openDir validates the flags and opens the cluster directory.
func (o *setOptions) openDir() (*setup.Dir, error) {
	if given := (o.Way != ssh.Way{}); given == o.Reset {
		return nil, kit.BadArgument("pass --via or --host-dir, or else --reset on its own", "tidalctl hosts set --via '"+ssh.DefaultVia+"'")
	}
	if err := o.Check(); err != nil {
		return nil, kit.BadArgument(err.Error())
	}
	return o.f.Dirs().Open("")
}

// plan returns d's connection settings with the command line's change applied.
func (o *setOptions) plan(d *setup.Dir, args []string) (ssh.Ways, error) {
	hosts, err := o.f.Hosts().Runner(d)
	if err != nil {
		return ssh.Ways{}, err
	}
	ways := hosts.Ways

	if len(args) == 0 {
		ways.Way = o.appliedTo(ways.Way)
		return ways, checkShared(ways.Way, len(d.Members))
	}

	name := args[0]
	if _, excepted := ways.Members[name]; excepted && o.Reset {
		delete(ways.Members, name)
		return ways, nil
	}
	if _, err := memberNamed(d, name); err != nil || o.Reset {
		return ways, err
	}

	if ways.Members == nil {
		ways.Members = map[string]ssh.Way{}
	}
	ways.Members[name] = o.appliedTo(ways.Members[name])
	return ways, nil
}

func (o *setOptions) appliedTo(former ssh.Way) ssh.Way {
	if o.Reset {
		return ssh.Way{}
	}
	return ssh.Way{Via: cmp.Or(o.Via, former.Via), Dir: cmp.Or(o.Dir, former.Dir)}
}

// checkShared rejects a cluster-wide command prefix that always connects to the same host.
func checkShared(way ssh.Way, members int) error {
	if way.Via == "" || way.NamesHost() || members < 2 {
		return nil
	}
	return kit.BadArgument(fmt.Sprintf("--via is %q, which connects to the same host for every member; include {host} or {name}, or name a single member", way.Via))
}
