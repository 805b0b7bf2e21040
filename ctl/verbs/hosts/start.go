package hosts

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

func newStartCmd(f *kit.Factory) *cobra.Command {
	return newTaskCmd(f, &cobra.Command{
		Use:   "start [MEMBER...]",
		Short: "Start the members on their hosts",
		Long: `Run "tidalctl start" on each member's host, with that member's bundle. The Tidal package must be
installed on the hosts. Pass MEMBER to start a new member, or one whose machine was replaced. The
command is safe to rerun, and never restarts a member that is serving.

Exit 0: the service is running on every host. 3: it is not running on some; the message lists them.`,
		Example: "  tidalctl hosts start\n  tidalctl hosts start db4",
		Args:    cobra.ArbitraryArgs,
		ValidArgsFunction: func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
			return offerMembers(f).Suggest(cmd, "", args...)
		},
	}, func(names []string) (*task, error) { return startTask(f, names), nil })
}

func startTask(f *kit.Factory, names []string) *task {
	t := &task{
		f: f, notDone: "no member was started", unfinished: "not all members were started", first: true,
		again: append([]string{"hosts", "start"}, names...),
	}

	var members []bundle.Member
	t.change = func(ctx context.Context, j *job.Job) (_ string, err error) {
		// Members that a restore has emptied would look like a cluster that has lost all its data.
		if refused := unfinishedRestore(ctx, j); refused != nil {
			rerun := commandLine([]string{"hosts", "restore", refused.Continue})
			return "", &cmderr.RefusedError{Code: refused.Code, Detail: refused.Detail, Try: []string{rerun, abandonAdvice}}
		}
		if err := reinstate(f, j, names); err != nil {
			return "", err
		}

		members, err = membersToStart(j, names)
		started := kit.NamesOf(members, func(m bundle.Member) string { return m.Name })
		return strings.Join(started, ", ") + " would be started", err
	}
	t.deliver = func(ctx context.Context, j *job.Job, a *answer) (err error) {
		a.Members, err = j.Start(ctx, members)
		for i, m := range members {
			if a.Members[i].Done() {
				a.Members[i].Detail = nextStepOf(j, m)
			}
		}
		return err
	}
	return t
}

// reinstate puts any removed members among names back on the member list, so that they can rejoin.
func reinstate(f *kit.Factory, j *job.Job, names []string) error {
	former := slices.Clone(j.Dir.Members)
	for _, name := range names {
		m, err := memberNamed(j.Dir, name)
		if err != nil {
			return err
		}
		if !j.Dir.Removals().Has(name) {
			continue
		}

		f.Note("warning: " + name + " was removed from the cluster, so it needs an empty data directory and join --rejoin")
		if err := j.Tx.Reinstate(m, time.Now()); err != nil {
			return err
		}
	}
	if j.DryRun || slices.Equal(former, j.Dir.Members) {
		return nil
	}

	if err := j.Tx.Publish(); err != nil {
		return err
	}
	f.Dirs().FollowMembers(j.Dir, former)
	return nil
}

// membersToStart returns the named members. If names is empty, it returns all members except any that are
// missing from the roster, because they may have left.
func membersToStart(j *job.Job, names []string) (members []bundle.Member, _ error) {
	if len(names) == 0 {
		return slices.DeleteFunc(slices.Clone(j.Dir.Members), func(m bundle.Member) bool {
			_, belongs := j.Roster.Named(m.Name)
			return j.RosterErr == nil && !belongs
		}), nil
	}

	for _, name := range names {
		m, err := memberNamed(j.Dir, name)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(members, m) {
			members = append(members, m)
		}
	}
	return members, nil
}

// nextStepOf returns the operator's next step for a member that was added later, or an empty string if there
// is none.
func nextStepOf(j *job.Job, m bundle.Member) string {
	b, err := j.Dir.Bundle(m)
	if _, serves := j.Roster.Reporting().Named(m.Name); err != nil || serves || !b.Joins {
		return ""
	}

	if b.JoinsAsNonVoter() {
		return "if its disk is empty, run join --non-voter on its host"
	}
	return "if its disk is empty, run join on its host"
}
