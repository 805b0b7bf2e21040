package members

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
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

If someone else has drained the member, check with them first. "tidalctl status" shows who it was.

Exit 0: the member is not drained.`,
		Example:           "  tidalctl members undrain eu-west --dry-run\n  tidalctl members undrain eu-west --yes",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.CompleteMembers(),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			doubt := "it is unknown whether " + name + " is still drained"
			return kit.Perform(cmd, o, "the drain of "+name+" was not ended", func(c *client.Client, _ string) kit.Change[api.Drained] {
				return kit.Change[api.Drained]{
					Doubt:       doubt,
					Question:    "End the drain of " + name + "?",
					Summary:     func(_ context.Context, s *api.Status) []string { return drainsOf(name, s) },
					NeedsLeader: true,
					Do:          kit.Sending(c.Undrain, api.UndrainRequest{Name: name, DryRun: o.DryRun}),
					Unknown: func(lost *client.LostError, _ error) error {
						return ctl.Doubtful(doubt, lost, "tidalctl status")
					},
					Document: func(ended api.Drained, source client.Source, s *api.Status) output.Document {
						return undrainDocument(ended, o.DryRun, source, s)
					},
				}
			})
		},
	}
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, kit.UsageDryRun)
	cmd.Flags().BoolVar(&o.Yes, "yes", false, kit.UsageYes)
	return cmd
}

// drainsOf describes the drains of the named member. s may be nil.
func drainsOf(name string, s *api.Status) (lines []string) {
	if s == nil {
		return nil
	}
	for _, d := range s.Drains {
		if d.Member == name {
			lines = append(lines, d.Text()+".")
		}
	}
	return lines
}

// undrainAnswer is the output of "members undrain".
type undrainAnswer struct {
	OK     bool `json:"ok"`
	DryRun bool `json:"dry_run,omitempty"`
	api.Drained
	Checks []api.Check `json:"checks"`
	kit.Observed
}

func undrainDocument(ended api.Drained, dryRun bool, source client.Source, s *api.Status) output.Document {
	note := ended.Name + " is not drained; nothing changed"
	effect := ended.Name + " is not drained, so nothing would change"
	if ended.Drain != nil {
		note = ended.Name + " is no longer drained"
		effect = ended.Drain.Text() + ", and that drain would end"
	}

	checks := kit.WithEffect([]api.Check{}, dryRun, "%s", effect)
	a := undrainAnswer{OK: true, DryRun: dryRun, Drained: ended, Checks: checks, Observed: kit.SeenBy(source, s)}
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
