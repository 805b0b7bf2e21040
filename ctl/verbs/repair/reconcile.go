package repair

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// reconcileTimeout is the default timeout for "reconcile". It is slightly longer than the server-side
// timeout.
const reconcileTimeout = api.ReconcileTimeoutMS*time.Millisecond + 5*time.Second

// NewReconcileCmd returns the "tidalctl reconcile" command.
func NewReconcileCmd(f *kit.Factory) *cobra.Command {
	f.Prints("reconcile", "An exchange of queued writes: reconcile.", reconciledAnswer{})
	o := f.ChangeFlags(reconcileTimeout)
	var with string
	cmd := &cobra.Command{
		Use:   "reconcile NAME",
		Short: "Sync queued ack=local writes between two members",
		Long: `Sync the writes that two members have queued for the leader (ack=local). One member is NAME.
The other is given by --with. It defaults to the first other member that responds or, if that
one cannot reach NAME, to one that can. Afterwards both hold all of these writes, so they
survive the loss of either member. Each write is still applied only once. The command works
without a leader, and is safe to run again. A member whose outbox has failed, for example
because its files were deleted, sends its writes but receives none.

Members deliver queued writes automatically once they reach a leader. So does a member that
has been removed, replaced or left out of a recovery. Use this command to protect the
writes until then. To run it on such a former member, make that member the only --endpoint.

Exit 0: done, or --dry-run found no differences. 12: --dry-run found differences. 1: the
members hold conflicting or expired writes, which were not exchanged.`,
		Example: `  tidalctl reconcile us-west
  tidalctl reconcile us-west --dry-run
  tidalctl --endpoint http://removed.example:9500 reconcile us-east
  tidalctl reconcile us-east --with ap-south -o json`,
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.CompleteMembers(),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			if with == name {
				return kit.BadArgument(fmt.Sprintf("--with is %s too; an exchange needs two members", name))
			}
			return kit.Perform(cmd, o, "no writes were exchanged with "+name, func(c *client.Client, operation string) kit.Change[api.Reconciled] {
				return kit.Change[api.Reconciled]{
					Doubt:    "it is unknown whether writes were exchanged with " + name,
					Do:       kit.Sending(reconcileWith(c, with), api.ReconcileRequest{Region: name, DryRun: o.DryRun, OperationID: operation}),
					Document: reconciledDocument,
					Exit: func(done api.Reconciled) error {
						switch {
						case !done.OK:
							return kit.ExitWith(exitcode.Failed)
						case o.DryRun && done.OpsApplied > 0:
							return kit.ExitWith(exitcode.Differs)
						}
						return nil
					},
				}
			})
		},
	}
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "show what differs, and change nothing")
	cmd.Flags().StringVar(&with, "with", "", "the other `member`; default: one that can reach NAME")
	kit.CompleteFlag(cmd, "with", completeOtherMember(f))
	return ctl.Offer(cmd, ctl.Action{On: "member", Rank: 40, Title: "Reconcile {}", Args: "{}"})
}

// completeOtherMember completes a flag with the members that are not among the command's arguments.
func completeOtherMember(f *kit.Factory) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return f.OfferMembers().Suggest(cmd, "", args...)
	}
}

// reconcileWith returns a function that sends a reconcile request to the member given by --with, or to a
// suitable one if with is empty.
func reconcileWith(c *client.Client, with string) func(context.Context, api.ReconcileRequest) (api.Reconciled, client.Source, error) {
	return func(ctx context.Context, req api.ReconcileRequest) (api.Reconciled, client.Source, error) {
		with := with
		if with == "" {
			// The operator may mean to rescue the endpoint's own writes, which another pair would leave where they are.
			own, _, err := c.LocalStatus(ctx)
			if err == nil && own.Name != req.Region && own.Outbox.Waiting() > 0 {
				done, source, err := c.Reconcile(ctx, req)
				return done, source, withOtherPartners(err, own, req.Region)
			}

			if s := kit.ReadHealth(ctx, c); s != nil {
				with = otherPartner(*s, req.Region)
			}
		}
		if with == "" {
			return c.Reconcile(ctx, req)
		}

		places, err := c.Places(ctx)
		if err != nil {
			return api.Reconciled{}, client.Source{}, err
		}
		names := kit.NamesOf(places, func(p client.Place) string { return p.Member })
		i := slices.Index(names, with)
		if i < 0 {
			err = kit.NoSuchMember(with, names)
			return api.Reconciled{}, client.Source{}, err
		}
		return c.ReconcileAt(ctx, places[i], req)
	}
}

// withOtherPartners adds commands to err for rescuing own's writes through other members, if it could not reach name.
func withOtherPartners(err error, own api.LocalStatus, name string) error {
	const mostSuggested = 3
	if !client.HasCode(err, api.CodeMemberUnreached) || own.Roster == nil {
		return err
	}

	var try []string
	for _, m := range own.Roster.Members {
		if m.Name != own.Name && m.Name != name && len(try) < mostSuggested {
			try = append(try, "tidalctl reconcile "+words.Quote(m.Name))
		}
	}
	return &ctl.ActionError{What: "the queued writes of " + own.Name + " were not copied to " + name, Err: err, Try: try}
}

// otherPartner returns a member that can reach the named one, if the observer may not. It returns "" if the observer
// should be used, or no member would do better.
func otherPartner(s api.Status, name string) string {
	broken := forecast.Links(s.BadLinks).Where(api.BadLink.Broken).Peers(name)
	if len(broken) == 0 || s.Observer != name && !slices.Contains(broken, s.Observer) {
		return ""
	}

	for _, r := range s.Regions {
		// Only links with a voter at one end are measured.
		if r.Name != name && r.Role == api.RoleVoter && r.Reachable && !slices.Contains(broken, r.Name) {
			return r.Name
		}
	}
	return ""
}

// leftOut returns a note for each member that has queued writes but did not take part in the exchange. s may
// be nil.
func leftOut(s *api.Status, one, other string) (notes []string) {
	if s == nil {
		return nil
	}
	for _, r := range s.Regions {
		if r.Name != one && r.Name != other && r.Outbox != nil && r.Outbox.Waiting() > 0 {
			notes = append(notes, fmt.Sprintf("%s was not included, and has %s waiting: tidalctl reconcile %s",
				r.Name, words.Plural(r.Outbox.Waiting(), "write"), words.Quote(r.Name)))
		}
	}
	return notes
}

// reconciledAnswer is the output of a reconcile: the response, and the member that sent it.
type reconciledAnswer struct {
	api.Reconciled
	kit.Observed
}

func reconciledDocument(r api.Reconciled, source client.Source, s *api.Status) output.Document {
	r.Checks = kit.WithEffect(r.Checks, r.DryRun && r.OK, "%s would receive %s, and %s would receive %s", words.Or(source.Member), words.Plural(r.LocalOpsApplied, "write"), r.Region, words.Plural(r.RemoteOpsApplied, "write"))
	a := reconciledAnswer{r, kit.SeenBy(source, s)}
	return output.Document{Kind: "reconcile", Value: a, Names: []string{r.Region}, View: func(bool) output.View {
		v := kit.OptionalHead(s) // A removed member, whose writes are being rescued, has no status.
		observer := words.Or(a.Observer)
		failure := slices.IndexFunc(r.Checks, func(c api.Check) bool { return c.Code == string(api.CodeOutboxFailed) })
		switch {
		case failure >= 0 && r.OpsApplied == 0:
			v.Notes = append(v.Notes, "no writes were copied, because the member that can store them already has them all")
		case r.DryRun && r.OpsApplied > 0:
			v.Notes = append(v.Notes, fmt.Sprintf("dry run: %s is missing %s from %s, which is missing %s; nothing changed",
				observer, words.Plural(r.LocalOpsApplied, "write"), r.Region, words.Plural(r.RemoteOpsApplied, "write")))
		case r.DryRun:
			v.Notes = append(v.Notes, fmt.Sprintf("dry run: %s and %s have the same writes; nothing changed", observer, r.Region))
		case r.OpsApplied == 0:
			v.Notes = append(v.Notes, fmt.Sprintf("%s and %s already had the same writes", observer, r.Region))
		default:
			v.Notes = append(v.Notes, fmt.Sprintf("%s received %s in %d ms, and %s received %s in %d ms",
				observer, words.Plural(r.LocalOpsApplied, "write"), r.LocalElapsedMS, r.Region, words.Plural(r.RemoteOpsApplied, "write"), r.RemoteElapsedMS))
		}
		if failure >= 0 {
			v.Notes = append(v.Notes, r.Checks[failure].Detail)
		}
		if len(r.Forked) > 0 {
			v.Notes = append(v.Notes, "not exchanged, because they have expired or the two members' writes conflict: origins "+strings.Join(r.Forked, ", "))
		}
		v.Notes = append(v.Notes, leftOut(s, a.Observer, r.Region)...)
		return v
	}}
}
