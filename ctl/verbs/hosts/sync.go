package hosts

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

type syncOptions struct {
	f *kit.Factory

	TakeEdits string
	Overwrite bool
	Yes       bool
}

func newSyncCmd(f *kit.Factory) *cobra.Command {
	o := &syncOptions{f: f}
	cmd := &cobra.Command{
		Use:   "sync",
		Short: "Bring the cluster directory and all hosts up to date",
		Long: `Install the latest change on every host, whichever command or operator made it. Run this when a host
comes back after missing a change, and after "tidalctl bundle write". No member is restarted.

A file that was edited on a host is left alone, and that host refuses changes to the same file.
--take-edits copies the edit to all hosts, and --overwrite discards it. Both ask for confirmation.` + jobHelp,
		Example: "  tidalctl hosts sync\n  tidalctl hosts sync --take-edits db2 --dry-run",
	}
	cmd.Flags().StringVar(&o.TakeEdits, "take-edits", "", "copy the files that were edited on this `member`'s host to all hosts")
	cmd.Flags().BoolVar(&o.Overwrite, "overwrite", false, "replace the files that were edited on the hosts")
	cmd.Flags().BoolVar(&o.Yes, "yes", false, "do not ask for confirmation")
	offerMembers(f).Complete(cmd, "take-edits")
	return newTaskCmd(f, cmd, func([]string) (*task, error) { return o.task(), nil })
}

func (o *syncOptions) task() *task {
	t := &task{f: o.f, notDone: "no host was changed", unfinished: "not all hosts are up to date", again: []string{"hosts", "sync"}}
	t.configure = func(options *job.Options) {
		options.TakeEdits = o.TakeEdits
		options.Overwrite = o.Overwrite
	}
	if o.TakeEdits != "" || o.Overwrite {
		t.confirm = o.confirm
	}

	t.change = func(_ context.Context, j *job.Job) (string, error) {
		return strings.Join(append([]string{"each host that is behind would get its bundle"}, j.Tx.Compare(j.Roster).Lines()...), "; "), nil
	}
	t.deliver = func(ctx context.Context, j *job.Job, a *answer) error {
		a.headline = "all hosts are up to date"
		if err := t.install(ctx, j, a); err != nil {
			return err
		}

		pending, _ := readRestarts(ctx, o.f, j) // The members that do not respond are in the table.
		a.RestartPending = pending.members
		return nil
	}
	return t
}

// confirm prompts before a host's edit is propagated or discarded, because either can change what clients may
// do. It works from a dry run, because once the directory has adopted an edit, the next change would deliver
// it to the hosts.
func (o *syncOptions) confirm(ctx context.Context, planned *job.Job) error {
	if o.TakeEdits != "" {
		if _, err := memberNamed(planned.Dir, o.TakeEdits); err != nil {
			return err
		}
	}

	lines := []string{"the hosts would all get the same files"}
	for _, line := range planned.Tx.Compare(planned.Roster).Lines() {
		lines = append(lines, "that would "+line)
	}
	return o.f.Confirm(ctx, o.Yes, "Change the hosts?", ctl.Lines(lines...))
}
