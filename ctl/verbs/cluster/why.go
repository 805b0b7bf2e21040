package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/words"
)

// NewWhyCmd makes "tidalctl why".
func NewWhyCmd(f *kit.Factory) *cobra.Command {
	f.Prints("why", "The checks for what a member can do: why.", whyAnswer{})
	return &cobra.Command{
		Use:   "why MEMBER",
		Short: "Show what a member can do, and why not",
		Long: `Show why a member is not ready for requests, is not a voter, cannot become the leader,
or cannot be removed, and at which stage of a write it is slow or stuck. What it cannot do
has a list of checks with the measured values and the limits; -o wide shows all checks.
It works without a leader; values that only the leader has are "?" then.`,
		Example: `  tidalctl why eu-west
  tidalctl why eu-west -o 'template={{json .promotion_pending}}'`,
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.CompleteMembers(),
		RunE: func(cmd *cobra.Command, args []string) error {
			return kit.Read(cmd, f, "no information about "+args[0], func(c *client.Client, ctx context.Context) (api.Why, client.Source, error) {
				return c.Why(ctx, args[0])
			}, whyDocument)
		},
	}
}

// whyAnswer is what why prints, with the health of the cluster.
type whyAnswer struct {
	api.Why
	kit.ClusterHealth
}

func whyDocument(w api.Why, _ client.Source, s *api.Status) output.Document {
	if s != nil {
		w = forecast.Upgrade(w, *s)
	}

	a := whyAnswer{w, kit.HealthOf(s)}
	return output.Document{Kind: "why", Value: a, Names: []string{w.Member}, View: func(wide bool) output.View {
		v := kit.HealthView(a.Health, a.Quorum, w.Leader, w.Term)
		if s != nil {
			v.Level = words.Or(verdict.OfStatus(*s).Word())
		}
		who := fmt.Sprintf("%s, member %s, %s", w.Member, words.Or(w.ID), viewmodel.RoleName(w.Role))
		if w.Error != nil {
			who += ", does not respond: " + w.Error.Detail
		}
		v.Notes = append(v.Notes, who)
		if w.Pending != nil {
			v.Notes = append(v.Notes, "promotion_pending  "+pendingText(*w.Pending))
		}
		for _, u := range w.Unknown {
			v.Notes = append(v.Notes, u.Code+": unknown, "+u.Detail)
		}
		for _, q := range w.Questions {
			answer := q.Question + ": " + q.Detail
			if len(q.Checks) == 0 || q.OK && !wide {
				v.Notes = append(v.Notes, answer)
				continue
			}
			section := kit.ChecksTable(q.Checks)
			section[0].Title = answer
			v.Sections = append(v.Sections, section...)
		}
		v.Notes = append(v.Notes, nextFor(s, w.Member)...)
		return v
	}}
}

// nextFor says what to do about the reasons for the cluster's health that concern one member, or all of them.
func nextFor(s *api.Status, member string) []string {
	if s == nil {
		return nil
	}
	about := *s
	about.Health.Reasons = slices.DeleteFunc(slices.Clone(s.Health.Reasons), func(r api.Reason) bool { return r.Member != "" && r.Member != member })

	// A crash loop is no reason of the health, but a part of a row.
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
	if next.Command == "tidalctl why "+words.Quote(member) { // The operator has just run it.
		advice = next.Action + "."
	}
	return append(viewmodel.Reasons(about.Health.Reasons), "next: "+advice)
}

// pendingText says why a learner is no voter yet, with what is measured.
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
