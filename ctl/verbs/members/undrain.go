package members

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/drains"
	"github.com/tidaldb/tidal/daemon/api"
)

func newUndrainCmd(f *kit.Factory) *cobra.Command {
	f.Prints("undrain", "A drain that was ended: members undrain.", undrainAnswer{})
	o := f.ChangeFlags(kit.ChangeTimeout)
	cmd := &cobra.Command{
		Use:   "undrain NAME",
		Short: "End a member's drain without restarting it",
		Long: `End a member's drain, so that other members can be stopped again. A drain ends automatically
when the member has restarted and caught up, or when it expires, so you only need this command
if the member is not going to be stopped after all. Leadership does not move back.

Each operator has their own drain. If you have drained the member, the command ends only your
drain. Otherwise it ends those of the others, so check with them first: "tidalctl status" shows who
they are, and "tidalctl events" will show that you ended them.

Exit 0: the drain has ended, or there was none.`,
		Example:           "  tidalctl members undrain eu-west --dry-run\n  tidalctl members undrain eu-west --yes",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.CompleteMembers(),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			operator := drains.Operator(f.Env)
			doubt := "it is unknown whether " + name + " is still drained"
			return kit.Perform(cmd, o, "the drain of "+name+" was not ended", func(c *client.Client, _ string) kit.Change[api.Drained] {
				var kept []api.Drain
				return kit.Change[api.Drained]{
					Doubt:       doubt,
					Question:    "End the drain of " + name + "?",
					Summary:     func(_ context.Context, s *api.Status) []string { return undrainSummary(name, operator, s) },
					NeedsLeader: true,
					Do: func(ctx context.Context) (api.Drained, client.Source, error) {
						s, source, err := c.Status(ctx)
						if err != nil {
							return api.Drained{}, source, err
						}

						req := api.UndrainRequest{Name: name, DryRun: o.DryRun}
						_, kept = splitDrains(name, operator, s)
						if drains.KnowsOwners(s) {
							req.By = operator
						}
						if len(kept) > 0 {
							req.Owner = operator
						}
						return c.Undrain(ctx, req)
					},
					Unknown: func(lost *client.LostError, _ error) error {
						return ctl.Doubtful(doubt, lost, "tidalctl status")
					},
					Document: func(ended api.Drained, source client.Source, s *api.Status) output.Document {
						return undrainDocument(ended, kept, o.DryRun, source, s)
					},
				}
			})
		},
	}
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, kit.UsageDryRun)
	cmd.Flags().BoolVar(&o.Yes, "yes", false, kit.UsageYes)
	return cmd
}

// splitDrains returns the drains of the named member that an undrain by operator ends, and those that it keeps.
func splitDrains(name, operator string, s api.Status) (ended, kept []api.Drain) {
	var own, others []api.Drain
	for _, d := range s.Drains {
		switch {
		case d.Member != name:
		case d.By == operator:
			own = append(own, d)
		default:
			others = append(others, d)
		}
	}

	if len(own) == 0 {
		return others, nil
	}
	return own, others
}

// undrainSummary describes the drains that an undrain by operator ends. s may be nil.
func undrainSummary(name, operator string, s *api.Status) (lines []string) {
	if s == nil {
		return nil
	}

	ended, _ := splitDrains(name, operator, *s)
	for _, d := range ended {
		lines = append(lines, d.Text()+".")
	}
	return lines
}

// undrainAnswer is the output of "members undrain".
type undrainAnswer struct {
	OK     bool `json:"ok"`
	DryRun bool `json:"dry_run,omitempty"`
	api.Drained
	// Kept lists the drains that other operators still have on the member.
	Kept   []api.Drain `json:"kept,omitempty"`
	Checks []api.Check `json:"checks"`
	kit.Observed
}

func undrainDocument(ended api.Drained, kept []api.Drain, dryRun bool, source client.Source, s *api.Status) output.Document {
	note := ended.Name + " is not drained; nothing changed"
	effect := ended.Name + " is not drained, so nothing would change"
	if ended.Drain != nil {
		note = ended.Name + " is no longer drained"
		effect = ended.Drain.Text() + ", and that drain would end"
	}
	if len(kept) > 0 {
		note = "your drain has ended, but " + kept[0].Text()
		effect += ", but " + kept[0].Text() + " too"
	}

	checks := kit.WithEffect([]api.Check{}, dryRun, "%s", effect)
	a := undrainAnswer{OK: true, DryRun: dryRun, Drained: ended, Kept: kept, Checks: checks, Observed: kit.SeenBy(source, s)}
	return output.Document{Kind: "undrain", Value: a, Names: []string{ended.Name}, View: func(bool) output.View {
		v := kit.Head(s)
		if dryRun {
			v.Notes = append(v.Notes, kit.DryRunNote("change", true))
			v.Sections = kit.ChecksTable(checks)
			return v
		}

		v.Notes = append(v.Notes, note)
		return v
	}}
}
