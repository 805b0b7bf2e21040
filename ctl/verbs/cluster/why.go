package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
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

	page := memberPage{rowsOnly: out.RowsOnly}

	// The roster is optional, so the page is still printed if it cannot be read.
	var asking sync.WaitGroup
	if printsPage(out) {
		asking.Go(func() {
			if m, _, err := c.Members(ctx); err == nil {
				page.roster = m.Members
			}
		})
	}
	status := kit.ReadHealth(ctx, c)
	asking.Wait()

	page.status = status
	return whyDocument(w, page), nil
}

// whyAnswer is the output of "why".
type whyAnswer struct {
	api.Why
	kit.ClusterHealth
}

func whyDocument(w api.Why, page memberPage) output.Document {
	page.name = w.Member
	page.why = &w
	page.leader, page.term = w.Leader, w.Term
	return output.Document{Kind: "why", Value: whyAnswer{w, kit.HealthOf(page.status)}, Names: []string{w.Member}, View: page.view}
}

// nextFor returns the health problems that concern member or the whole cluster, followed by the suggested
// next step.
func nextFor(s *api.Status, member string) []string {
	if s == nil {
		return nil
	}
	about := *s
	about.Health.Reasons = slices.DeleteFunc(slices.Clone(s.Health.Reasons), func(r api.Reason) bool { return r.Member != "" && r.Member != member })

	// Crash loops appear in the member rows rather than in Health.Reasons, so they are filtered separately.
	crashes := false
	about.Regions = slices.Clone(s.Regions)
	for i, r := range about.Regions {
		switch {
		case !doctor.Crashes(r):
		case r.Name == member:
			crashes = true
		default:
			progress := *r.Progress
			progress.Restarts = 0
			about.Regions[i].Progress = &progress
		}
	}
	if len(about.Health.Reasons) == 0 && !crashes {
		return nil
	}

	next := verdict.OfStatus(about).Next
	if next.Command == "" {
		return nil
	}
	advice := next.Text + " " + next.Command
	thisPage := []string{"tidalctl why " + words.Quote(member), "tidalctl members show " + words.Quote(member)}
	if slices.Contains(thisPage, next.Command) {
		advice = next.Action + "."
	}
	return append(doctor.Reasons(about.Health.Reasons), "next: "+advice)
}

// pendingText explains why a learner is not a voter yet, with its lag, rate and ETA if known.
func pendingText(p api.Pending) string {
	parts := []string{p.Reason}
	if p.Lag != nil {
		parts = append(parts, words.Count(*p.Lag)+" entries behind")
	}
	if p.Rate != nil && *p.Rate != 0 {
		parts = append(parts, fmt.Sprintf("%+.0f/s", *p.Rate))
	}
	if p.ETAMS != nil {
		parts = append(parts, "eta "+kit.Age(*p.ETAMS))
	}
	return strings.Join(parts, ", ")
}
