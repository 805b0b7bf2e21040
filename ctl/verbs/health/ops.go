package health

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewOpsCmd returns the "tidalctl ops" command.
func NewOpsCmd(f *kit.Factory) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:   "ops",
		Short: "List and track administrative operations",
		Long: `List and track operations. Every command that changes the cluster runs as an operation with
an id. The member that runs it records it on disk, so you can look it up even after a restart.`,
		Example: "  tidalctl ops list\n  tidalctl ops show 5f0c2a9e7b1d4c33a8e6f901\n  tidalctl ops wait 5f0c2a9e7b1d4c33a8e6f901",
	}, newOpsListCmd(f),
		newOpsShowCmd(f, "show ID", "Show one operation", (*client.Client).Operation),
		newOpsShowCmd(f, "wait ID", "Wait for an operation to finish", func(c *client.Client, ctx context.Context, id string) (api.Operation, client.Source, error) {
			return waitForOperation(ctx, f, c, id)
		}))
}

func newOpsShowCmd(f *kit.Factory, use, short string, get func(*client.Client, context.Context, string) (api.Operation, client.Source, error)) *cobra.Command {
	f.Prints("operation", "One operation: ops show, ops wait, --no-wait.", api.Operation{})
	return &cobra.Command{
		Use:               use,
		Short:             short,
		Long:              short + ". The command exits with 0 if the operation succeeded, and otherwise with the exit code for its error.",
		Example:           "  tidalctl ops " + use[:4] + " 5f0c2a9e7b1d4c33a8e6f901",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.FromCluster(operationNames).First,
		RunE: func(cmd *cobra.Command, args []string) error {
			notShown := "operation " + args[0] + " could not be shown"
			c, err := f.Client(client.ReadTimeout)
			if err != nil {
				return ctl.Failed(notShown, err)
			}
			op, source, err := get(c, cmd.Context(), args[0])
			if err != nil {
				return ctl.Failed(notShown, err)
			}
			if op.Problem != nil {
				what := op.Verb + " failed"
				if op.State == api.OperationUnknown {
					what = "unknown outcome of " + op.Verb
				}
				return &ctl.ActionError{What: what, Err: &client.ProblemError{Endpoint: source.Endpoint, Member: op.Member, Problem: op.Problem}, Effect: op.Problem.Effect}
			}
			return f.Printer().Print(kit.OperationDocument(op))
		},
	}
}

// waitForOperation polls until the operation finishes. It keeps trying even while the members that might be
// running it are unreachable.
func waitForOperation(ctx context.Context, f *kit.Factory, c kit.Cluster, id string) (api.Operation, client.Source, error) {
	within := f.Timeout(waitTimeout)
	deadline, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	p := f.Progress("waiting for operation " + id)
	defer p.End()
	last := "no response yet"
	var retry client.Retrier
	op, source, err := kit.AwaitOperation(deadline, c, id, func(op api.Operation, err error) bool {
		switch {
		case retry.Check(err) != nil:
			return false
		case err != nil:
			last = "no response from the member that runs it"
		case op.Progress == nil:
			last = op.Verb + " is running on " + words.Or(op.Member)
		default:
			last = op.Verb + " is running on " + words.Or(op.Member) + ", " + kit.ProgressLine(op.Progress)
		}
		p.ShowPhase(kit.ProgressPhase(op.Progress), last)
		return true
	})
	if deadline.Err() == nil {
		return op, source, err
	}
	err = context.Cause(ctx)
	if err == nil {
		err = &ctl.TimeoutError{After: within, Last: last}
	}
	return op, source, ctl.Doubtful("operation "+id+" has not finished", err, "tidalctl ops wait "+id, "tidalctl status")
}

func newOpsListCmd(f *kit.Factory) *cobra.Command {
	f.Prints("operations", "The operations: ops list.", operationsAnswer{})
	return &cobra.Command{
		Use:         "list",
		Short:       "List the operations, newest first",
		Long:        "List operations from all members, newest first, and report any members that did not respond.",
		Example:     "  tidalctl ops list",
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return kit.Read(cmd, f, "the operations could not be read", func(c *client.Client, ctx context.Context) (operationsAnswer, client.Source, error) {
				ops, silent, err := c.Operations(ctx)
				return operationsAnswer{Operations: ops, Failed: append([]client.Attempt{}, silent...)}, client.Source{}, err
			}, operationsDocument)
		},
	}
}

// operationsAnswer is the output of "ops list".
type operationsAnswer struct {
	Operations []api.Operation  `json:"operations"`
	Failed     []client.Attempt `json:"failed"` // members that did not respond
	kit.ClusterHealth
}

// Incomplete implements kit.Partial.
func (a operationsAnswer) Incomplete() (reasons []string) {
	for _, silent := range a.Failed {
		reasons = append(reasons, "no response from "+silent.String()+"; its operations are missing")
	}
	return reasons
}

func operationsDocument(a operationsAnswer, _ client.Source, s *api.Status) output.Document {
	a.ClusterHealth = kit.HealthOf(s)
	return output.Document{Kind: "operations", Value: a, Names: kit.NamesOf(a.Operations, func(op api.Operation) string { return op.Op }), View: func(wide bool) output.View {
		v := kit.Head(s)
		if len(a.Operations) == 0 {
			v.Notes = append(v.Notes, "no operations found on the reachable members")
		} else {
			v.Sections = []output.Section{kit.OperationsTable(a.Operations, wide)}
		}
		return v
	}}
}

func operationNames(ctx context.Context, c *client.Client) ([]kit.Offer, error) {
	all, _, err := c.Operations(ctx)
	all = slices.DeleteFunc(all, func(op api.Operation) bool { return op.DryRun })
	return kit.Offers(all, func(op api.Operation) (string, string) {
		return op.Op, strings.TrimSpace(op.Verb+" "+op.Target) + ", " + op.State
	}), err
}
