package cluster

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// reconcileTimeout bounds a reconcile where --timeout is not given: longer than the members try.
const reconcileTimeout = api.ReconcileTimeoutMS*time.Millisecond + 5*time.Second

// NewReconcileCmd makes "tidalctl reconcile".
func NewReconcileCmd(f *kit.Factory) *cobra.Command {
	f.Prints("reconcile", "An exchange of writes that wait for a leader: reconcile.", reconciledAnswer{})
	o := f.ChangeFlags(reconcileTimeout)
	cmd := &cobra.Command{
		Use:   "reconcile NAME",
		Short: "Exchange writes that wait for a leader between two members",
		Long: `Exchange the writes that wait for a leader (ack=local) between two members: the first
endpoint that responds, and the named one. Afterwards both members have all of these
writes, so none is lost if one of the members is. Each write still counts only once. The
command works without a leader, and repeating it changes nothing.

Members deliver such writes automatically as soon as they reach a leader. The command is
for the time before that.

Exit 0: done, or with --dry-run, nothing differs. 12: with --dry-run, something differs.
1: the two members have writes that contradict each other, which were not exchanged.`,
		Example: `  tidalctl reconcile us-west
  tidalctl reconcile us-west --dry-run
  tidalctl --endpoint http://127.0.0.1:9502 reconcile us-east -o json`,
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.CompleteMembers(),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			return kit.Perform(cmd, o, "no writes were exchanged with "+name, func(c *client.Client, operation string) kit.Change[api.Reconciled] {
				return kit.Change[api.Reconciled]{
					Doubt:    "it is unknown whether writes were exchanged with " + name,
					Do:       kit.Sending(c.Reconcile, api.ReconcileRequest{Region: name, DryRun: o.DryRun, OperationID: operation}),
					Document: reconciledDocument,
					Exit: func(done api.Reconciled) error {
						switch {
						case !done.OK:
							return kit.ExitWith(ctl.ExitFailed)
						case o.DryRun && done.OpsApplied > 0:
							return kit.ExitWith(ctl.ExitDiffers)
						}
						return nil
					},
				}
			})
		},
	}
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "show what differs, and change nothing")
	return ctl.Offer(cmd, ctl.Action{On: "member", Rank: 40, Title: "Reconcile {}", Args: "{}"})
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
		v := kit.Head(s)
		observer := words.Or(a.Observer)
		switch {
		case r.DryRun && r.OpsApplied > 0:
			v.Notes = append(v.Notes, fmt.Sprintf("dry run: %s lacks %s of %s, which lacks %s; nothing changed",
				observer, words.Plural(r.LocalOpsApplied, "write"), r.Region, words.Plural(r.RemoteOpsApplied, "write")))
		case r.DryRun:
			v.Notes = append(v.Notes, fmt.Sprintf("dry run: %s and %s have the same writes; nothing changed", observer, r.Region))
		case r.OpsApplied == 0:
			v.Notes = append(v.Notes, fmt.Sprintf("%s and %s already had the same writes", observer, r.Region))
		default:
			v.Notes = append(v.Notes, fmt.Sprintf("%s received %s in %d ms, and %s received %s in %d ms",
				observer, words.Plural(r.LocalOpsApplied, "write"), r.LocalElapsedMS, r.Region, words.Plural(r.RemoteOpsApplied, "write"), r.RemoteElapsedMS))
		}
		if len(r.Forked) > 0 {
			v.Notes = append(v.Notes, "not exchanged, because the writes of both members contradict each other: origins "+strings.Join(r.Forked, ", "))
		}
		return v
	}}
}
