package health

import (
	"context"
	"sync"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/memberpage"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewWhyCmd returns the "tidalctl why" command.
func NewWhyCmd(f *kit.Factory) *cobra.Command {
	f.Prints("why", "A member's readiness and eligibility checks: why.", whyAnswer{})
	return &cobra.Command{
		Use:   "why MEMBER",
		Short: "Explain what is wrong with a member",
		Long: `Explain why a member is not ready for requests, is not a voter, cannot become the leader or
cannot be removed, and where in the write path it is slow or stuck. For anything the member
cannot do, the output lists the checks with their measured values and limits; -o wide shows
all checks. The command works without a leader, and then shows "?" for values that only the
leader can report.

The output also includes the member's connections and details, and is the same as for
"tidalctl members show".`,
		Example: `  tidalctl why eu-west
  tidalctl why eu-west -o 'template={{json .promotion_pending}}'`,
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.CompleteMembers(),
		RunE: func(cmd *cobra.Command, args []string) error {
			return f.Show(cmd, "no information about "+args[0], func(c *client.Client, ctx context.Context) (output.Document, error) {
				return explainMember(ctx, c, args[0], f.Printer())
			})
		},
	}
}

// explainMember returns the document of "why".
func explainMember(ctx context.Context, c *client.Client, name string, out *output.Printer) (output.Document, error) {
	w, _, err := c.Why(ctx, name)
	if err != nil {
		return output.Document{}, err
	}

	page := memberpage.Page{RowsOnly: out.RowsOnly}

	// The roster is optional, so the page is still printed if it cannot be read.
	var asking sync.WaitGroup
	if memberpage.IsPrinted(out) {
		asking.Go(func() {
			if m, _, err := c.Members(ctx); err == nil {
				page.Roster = m.Members
			}
		})
	}
	status, err := memberpage.ReadStatus(ctx, c)
	asking.Wait()
	if err != nil {
		return output.Document{}, err
	}

	page.Status = status
	return whyDocument(w, page), nil
}

// whyAnswer is the output of "why".
type whyAnswer struct {
	api.Why
	kit.ClusterHealth
}

func whyDocument(w api.Why, page memberpage.Page) output.Document {
	page.Name = w.Member
	page.Why = &w
	page.Leader, page.Term = w.Leader, w.Term
	return output.Document{Kind: "why", Value: whyAnswer{w, kit.HealthOf(page.Status)}, Names: []string{w.Member}, View: page.View}
}
