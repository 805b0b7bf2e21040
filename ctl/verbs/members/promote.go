package members

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// NewPromoteCmd returns the "tidalctl promote" command.
func NewPromoteCmd(f *kit.Factory) *cobra.Command {
	cmd := newTransferCmd(f)
	cmd.Use = "promote NAME"
	cmd.Example = strings.ReplaceAll(cmd.Example, "leader transfer", "promote")
	return ctl.Offer(cmd, ctl.Action{On: "member", Rank: 10, Title: "Make {} the leader", Args: "{}", NotFor: api.RoleNonVoter})
}

// NewLeaderCmd returns the "tidalctl leader" command. Its transfer subcommand is the same as "tidalctl
// promote".
func NewLeaderCmd(f *kit.Factory) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:     "leader",
		Short:   "Transfer leadership",
		Example: "  tidalctl status -o 'template={{.leader}}'  # prints the leader\n  tidalctl leader transfer us-west",
	}, newTransferCmd(f))
}

func newTransferCmd(f *kit.Factory) *cobra.Command {
	f.Prints("promote", "A leadership transfer, or its checks: promote, leader transfer.", promotedAnswer{})
	o := f.ChangeFlags(kit.ChangeTimeout)
	var override []string
	cmd := &cobra.Command{
		Use:   "transfer NAME",
		Short: "Transfer leadership to a member",
		Long: `Transfer leadership to a member (a planned failover, or switchover).

The leader first checks that the member is a reachable voter, is neither quarantined nor far
behind, and is connected well enough that as many members can accept writes as before. Writes
pause during the transfer, for at most one election timeout. The command returns once the
member is the leader. If there is no leader, the member starts an election. If it is already
the leader, nothing changes.

Exit 0: the member is the leader. 6: a check failed, and nothing changed. 1: it did not
become the leader; the error shows which member is. 9: the outcome is unknown.

To promote a learner or non-voter to voter, use "tidalctl members promote". To move
leadership away from a member, use "tidalctl members drain".`,
		Example: `  tidalctl leader transfer us-west
  tidalctl leader transfer us-west --dry-run
  tidalctl leader transfer us-west --yes -o json`,
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.CompleteFitting(nextLeader),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			return kit.Perform(cmd, o, name+" was not made leader", func(c *client.Client, operation string) kit.Change[api.Promoted] {
				req := api.PromoteRequest{Region: name, OperationID: operation, DryRun: o.DryRun, TimeoutMS: membersTimeout(f)}
				req.OverrideLinks = slices.Contains(override, api.CheckLinks)
				req.OverrideDrained = slices.Contains(override, api.CheckDrained)
				return kit.Change[api.Promoted]{
					Doubt:    "it is unknown whether " + name + " is the leader",
					Question: "Make " + name + " the leader?",
					Summary: func(ctx context.Context, s *api.Status) (lines []string) {
						if s == nil || s.Leader == nil || *s.Leader == name {
							return nil
						}
						if dry, _, err := c.Promote(ctx, api.PromoteRequest{Region: name, DryRun: true}); err == nil {
							lines = kit.ForecastSummary(dry.Forecast, dry.Checks)
						}
						return append(lines, fmt.Sprintf("Leadership moves from %s to %s. Writes wait for less than an election timeout. To undo: tidalctl promote %[1]s", *s.Leader, name))
					},
					// A partitioned member has no leader, and would start an election.
					NeedsLeader: true,
					Do:          kit.Sending(c.Promote, req),
					Begin:       kit.Sending(c.BeginPromote, req),
					Seen: func(ctx context.Context) (api.Promoted, client.Source, bool) {
						s, source, err := c.Status(ctx)
						done := api.Promoted{OK: true, Leader: s.Leader, Term: s.Term, Op: operation, Checks: []api.Check{}, Acked: []string{}, Failed: []string{}}
						return done, source, err == nil && s.Consistent && s.Leader != nil && *s.Leader == name
					},
					Document: func(p api.Promoted, source client.Source, s *api.Status) output.Document {
						does := name + " would become the leader; writes would wait for less than an election timeout"
						if s != nil && s.Leader != nil && *s.Leader == name {
							does = name + " is already the leader, so nothing would change"
						}
						effect := kit.Effect("%s", does)
						if stopsWrites(p) {
							effect.Warning = true
							effect.Detail = name + " could not accept writes as the leader"
						}
						if p.DryRun && p.OK {
							p.Checks = append(slices.Clip(p.Checks), effect)
						}
						return promotedDocument(p, source, s)
					},
					Exit: func(done api.Promoted) error { return kit.RefusedUnless(done.OK) },
				}
			})
		},
	}
	o.Flags(cmd)
	kit.OverrideFlag(cmd, &override, api.CheckLinks, api.CheckDrained)
	return cmd
}

// membersTimeout returns the server-side timeout in milliseconds, leaving time for the response to arrive
// before the command times out.
func membersTimeout(f *kit.Factory) int64 {
	return min(max((f.Timeout(kit.ChangeTimeout)-kit.ResponseReserve).Milliseconds(), api.MinPromoteTimeoutMS), api.MaxPromoteTimeoutMS)
}

// promotedAnswer is the output of a promote: the response, and the member that sent it.
type promotedAnswer struct {
	api.Promoted
	kit.Observed
}

func promotedDocument(p api.Promoted, source client.Source, s *api.Status) output.Document {
	a := promotedAnswer{p, kit.SeenBy(source, s)}
	return output.Document{Kind: "promote", Value: a, Names: []string{kit.OrUnknown(p.Leader)}, View: func(bool) output.View {
		v := kit.HealthView(a.Health, a.Quorum, p.Leader, p.Term)
		if s != nil {
			v.Level = kit.Head(s).Level
		}

		switch {
		case p.DryRun && p.OK && stopsWrites(p):
			v.Notes = append(v.Notes, viewmodel.Forecast(p.Forecast)...)
			v.Notes = append(v.Notes, "dry run: the transfer would be attempted, but is not advisable; nothing changed")
		case p.DryRun:
			v.Notes = append(v.Notes, kit.DryRunNotes("transfer", p.OK, p.Forecast, p.Checks)...)
		case p.Transfer == nil:
			v.Notes = append(v.Notes, kit.OrUnknown(p.Leader)+" is already the leader; nothing changed")
		default:
			v.Notes = append(v.Notes, promotedNote(p))
		}
		if len(p.Failed) > 0 {
			v.Notes = append(v.Notes, "not confirmed by "+strings.Join(p.Failed, ", "))
		}
		v.Sections = kit.ChecksTable(p.Checks)
		return v
	}}
}

// stopsWrites reports whether p forecasts that no member accepts writes after the transfer. The checks can
// still pass if writes have already stopped.
func stopsWrites(p api.Promoted) bool { return p.Forecast != nil && len(p.Forecast.After.Writers) == 0 }

func promotedNote(p api.Promoted) string {
	note := fmt.Sprintf("%s is the leader of term %s, after %d ms", kit.OrUnknown(p.Leader), words.Count(p.Term), p.Transfer.TookMS)
	if pause := p.Transfer.WritePauseMS; pause != nil {
		note += fmt.Sprintf(", writes waited for %d ms", *pause)
	}
	if len(p.Acked) > 0 {
		note += ", confirmed by " + strings.Join(p.Acked, ", ")
	}
	return note
}

// nextLeader is the completion filter for a leadership transfer. It selects the other voters that appear able
// to take over.
func nextLeader(m kit.Candidate) (string, bool) {
	if m.Role != api.RoleVoter || m.IsLeader {
		return "", false
	}
	if !m.Asked {
		return "voter", true
	}
	lag := "lag " + words.CountOf(m.LagEvents)
	if m.AgeMS != nil {
		lag += ", last contact with the leader " + words.AgeOf(m.AgeMS) + " ago"
	}
	return lag, doctor.CanTakeOver(m.Region)
}
