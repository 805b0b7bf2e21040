package hosts

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

// NewHostsCmd makes "tidalctl hosts".
func NewHostsCmd(f *kit.Factory) *cobra.Command {
	f.Prints("hosts", "The state of each host: hosts, keys issue, keys revoke, config set, config unset, certificates renew.", answer{})
	return kit.Noun(&cobra.Command{
		Use:   "hosts",
		Short: "Manage the cluster's hosts over SSH",
		Long: `In a cluster created by "tidalctl init", each of these commands applies a change to all hosts: "keys issue",
"keys revoke", "config set", "certificates renew", "rolling restart" and "rotate --install".
They connect with "` + ssh.DefaultVia + `" unless you configure another command with "tidalctl hosts set".`,
		Example: "  tidalctl hosts set --via 'ssh -J bastion admin@{host} sudo'\n  tidalctl hosts start\n  tidalctl hosts list",
	}, newListCmd(f), newSetCmd(f), newStartCmd(f), newSyncCmd(f), newFetchCmd(f), newRestoreCmd(f))
}

func newListCmd(f *kit.Factory) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "Compare each host's files with the cluster directory",
		Long: `Connect to each member's host and compare its files with the cluster directory:

  current    the host's files match the directory
  behind     it missed a change; "tidalctl hosts sync" installs it
  ahead      it has another operator's change, which your next change will pick up
  empty      it has no member yet; "tidalctl hosts start" starts one
  restoring  its files match, but a restore is unfinished; "tidalctl hosts restore" continues it
  failed     it is reachable, but its files are unreadable or belong to another member
  unreached  no command could be run there`,
		Example:     "  tidalctl hosts list\n  tidalctl hosts list -o json",
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			const notRead = "the hosts were not read"
			d, err := f.Dirs().Open("")
			if err != nil {
				return ctl.Failed(notRead, err)
			}
			hosts, err := f.Hosts().Runner(d)
			if err == nil {
				err = list(cmd.Context(), f, d, f.Hosts().JobOptions(hosts, true))
			}
			if err != nil {
				return ctl.Failed(notRead, err)
			}
			return nil
		},
	}
}

// list prints the state of each host.
func list(ctx context.Context, f *kit.Factory, d *setup.Dir, options job.Options) error {
	j, err := job.Look(ctx, d, options)
	if err != nil {
		return err
	}

	a := answer{Members: j.States(), showsWays: true}
	if refused := unfinishedRestore(ctx, j); refused != nil {
		for i, o := range a.Members {
			if o.State == job.Current {
				a.Members[i].State = job.Restoring
				a.Members[i].Detail = refused.Detail
			}
		}
	}

	a.Done = len(a.left()) == 0
	return f.Finish(a.document())
}

// unfinishedRestore is restoration.Unfinished for the hosts that j has reached.
func unfinishedRestore(ctx context.Context, j *job.Job) *restoration.RefusedError {
	if j.RosterErr == nil && len(j.Roster.Reporting()) == len(j.Roster) {
		return nil // A restore stops all members before it moves any data.
	}

	var reached []bundle.Member
	for _, o := range j.States() {
		if m, isListed := j.Dir.Member(o.Member); isListed && o.State != job.Unreached && o.State != job.Empty {
			reached = append(reached, m)
		}
	}
	return restoration.Unfinished(ctx, restoration.Over(j.Runner), reached)
}
