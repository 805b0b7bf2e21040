package hosts

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/setup/reach"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

const notStored = "the way to the hosts was not stored"

type setOptions struct {
	f *kit.Factory

	reach.Way
	Reset bool
}

// addWayFlags gives cmd the flags that describe a way.
func addWayFlags(cmd *cobra.Command, way *reach.Way) {
	cmd.Flags().StringVar(&way.Via, "via", "", "the `command` that runs what is appended to it as root on a host; default: "+reach.DefaultVia)
	cmd.Flags().StringVar(&way.Dir, "host-dir", "", "the `directory` of the member's files on a host; default: /etc/tidal")
}

func newSetCmd(f *kit.Factory) *cobra.Command {
	o := &setOptions{f: f}
	cmd := &cobra.Command{
		Use:   "set [MEMBER] --via COMMAND",
		Short: "Say how the hosts, or one of them, are reached",
		Long: `Store how all hosts are reached or, with MEMBER, one exception, and then try each host.

--via is a command that runs what is appended to it as root on a host, and passes stdin on.
In it, {host} is the host of a member, and {name} its name. It is a program with arguments,
and no shell runs it. The commands that are appended are tar and tidalctl.

If sudo needs a password, a command asks for it once on the terminal, and stores it nowhere.
Without a terminal, neither sudo nor ssh may ask a question.

The way is stored in the directory of init, and is in no bundle: each operator has their own.`,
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
			ways, err := reach.Update(d, func() (reach.Ways, error) { return o.plan(d, args) })
			if err != nil {
				return ctl.Failed(notStored, err)
			}

			f.Note("the way is stored in " + d.File(reach.File))
			return list(cmd.Context(), f, d, f.JobOptions(f.HostsBy(ways), true))
		},
	}
	addWayFlags(cmd, &o.Way)
	cmd.Flags().BoolVar(&o.Reset, "reset", false, "remove the exception for MEMBER or, without one, return to the default way")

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
		return append(checks, kit.Effect("the way would be stored in %s", d.File(reach.File))), nil
	})
}

// openDir checks the flags, and opens the directory of init.
func (o *setOptions) openDir() (*setup.Dir, error) {
	if given := (o.Way != reach.Way{}); given == o.Reset {
		return nil, kit.BadArgument("name the way with --via or --host-dir, or else pass --reset", "tidalctl hosts set --via '"+reach.DefaultVia+"'")
	}
	if err := o.Check(); err != nil {
		return nil, kit.BadArgument(err.Error())
	}
	return o.f.SetupDir("")
}

// plan returns the ways of a directory with the change of the command line.
func (o *setOptions) plan(d *setup.Dir, args []string) (reach.Ways, error) {
	hosts, err := o.f.Hosts(d)
	if err != nil {
		return reach.Ways{}, err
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
		ways.Members = map[string]reach.Way{}
	}
	ways.Members[name] = o.appliedTo(ways.Members[name])
	return ways, nil
}

func (o *setOptions) appliedTo(former reach.Way) reach.Way {
	if o.Reset {
		return reach.Way{}
	}
	return reach.Way{Via: cmp.Or(o.Via, former.Via), Dir: cmp.Or(o.Dir, former.Dir)}
}

// checkShared refuses a way for all hosts that leads to only one.
func checkShared(way reach.Way, members int) error {
	if way.Via == "" || way.NamesHost() || members < 2 {
		return nil
	}
	return kit.BadArgument(fmt.Sprintf("--via is %q, which leads to the same host for every member; expected {host} or {name} in it, or the name of one member", way.Via))
}
