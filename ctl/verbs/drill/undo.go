package drill

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

// undoAnswer is what drill undo prints.
type undoAnswer struct {
	Steps     []string `json:"steps"`
	Forgotten bool     `json:"forgotten"` // their undo commands were not run
}

type undoOptions struct {
	drillOptions
	Forget bool
}

func newDrillUndoCmd(f *kit.Factory) *cobra.Command {
	f.Prints("drill-undo", "The steps of earlier drills that were undone: drill undo.", undoAnswer{})
	o := &undoOptions{drillOptions: drillOptions{f: f}}
	cmd := &cobra.Command{
		Use:   "undo",
		Short: "Clean up after a drill that was killed",
		Long: `Clean up after a drill that was killed, or whose undo command
failed. This heals its partitions and runs the remaining undo commands in
reverse order. If the drill began in the last 24 hours, leadership returns to the
original leader. "tidalctl drill run" offers to do the same before it begins.

Only drills that the current user ran from this machine are found.

Exit 0: no undo commands remain. 23: one failed, and is kept for a retry.`,
		Example:     "  tidalctl drill undo --dry-run\n  tidalctl drill undo",
		Annotations: ctl.ImpactChange.Annotation(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return o.run(cmd.Context()) },
	}
	cmd.Flags().BoolVar(&o.Local, "local", false, "undo the changes that --local drills made outside their clusters")
	cmd.Flags().BoolVar(&o.Forget, "forget", false, "drop the undo commands without running them")
	cmd.Flags().BoolVar(&o.Yes, "yes", false, kit.UsageYes)

	return f.WithPreview(cmd, func(ctx context.Context, _ []string) ([]api.Check, error) {
		_, r, err := o.find(ctx)
		if err != nil {
			return nil, err
		}
		defer r.close()
		return append(r.checks(), kit.Effect("%s would be %s", words.Plural(len(r.undos()), "step"), o.outcome())), nil
	})
}

func (o *undoOptions) outcome() string {
	if o.Forget {
		return "forgotten"
	}
	return "undone"
}

// find returns the unfinished cleanup and, unless --local is given, a stage for the operator's cluster.
func (o *undoOptions) find(ctx context.Context) (*stage, *remains, error) {
	if o.Local {
		o.f.Detach()
		return nil, o.findRemains(ctx, nil), nil
	}
	s, err := o.connect()
	if err != nil {
		return nil, nil, err
	}
	return s, o.findRemains(ctx, s), nil
}

func (o *undoOptions) run(ctx context.Context) error {
	notDone := "nothing was " + o.outcome()
	ctx, release := outliveTerminal(ctx)
	defer release()

	s, r, err := o.find(ctx)
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	defer r.close()
	if err := o.f.MayChange(); err != nil {
		return ctl.Failed(notDone, err)
	}
	if err := o.offer(ctx, r, "Should this be "+o.outcome()+"?"); err != nil {
		return ctl.Failed(notDone, err)
	}

	a := undoAnswer{Steps: []string{}, Forgotten: o.Forget}
	for _, u := range r.undos() {
		a.Steps = append(a.Steps, u.Step)
	}
	stillDisplaced, err := o.apply(ctx, s, r)
	if err != nil {
		return err
	}

	headline := "there is nothing to undo"
	if stillDisplaced {
		a.Steps = slices.DeleteFunc(a.Steps, func(step string) bool { return step == leaderChange })
		headline = words.Plural(len(a.Steps), "step") + " undone; leadership was not transferred back"
	} else if len(a.Steps) > 0 {
		headline = words.Plural(len(a.Steps), "step") + " " + o.outcome()
	}
	return o.f.Finish(output.Document{Kind: "drill-undo", Value: a, Names: a.Steps, View: func(bool) output.View {
		return output.View{Headline: headline}
	}})
}

func (o *undoOptions) apply(ctx context.Context, s *stage, r *remains) (stillDisplaced bool, err error) {
	if o.Forget || len(r.undos()) == 0 {
		for _, j := range r.journals {
			err = errors.Join(err, j.Remove())
		}
		r.journals = nil
		return false, err
	}

	if o.Local { // A script that calls tidalctl must not reach the cluster of the current context.
		s, err = o.startLocal(ctx, runbooks.Runbook{})
		if err != nil {
			return false, ctl.Failed("nothing was undone", err)
		}
		defer s.stop()
	}
	return o.undoRemains(ctx, s, r)
}
