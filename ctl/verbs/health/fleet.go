package health

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel/fleet"
)

// NewFleetCmd makes "tidalctl fleet". top is its full screen, which belongs to the console.
func NewFleetCmd(f *kit.Factory, top *cobra.Command) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:   "fleet",
		Short: "Monitor many clusters and manage the event hub",
		Long: `Monitor the health of many clusters, whether they run Tidal or any other system. Each one
publishes events to a Tidal cluster that acts as the event hub and tracks every cluster's
latest event.

Publish an event with:
  curl HUB:9501/api/v1/events -d '{"cluster":"pg-17","kind":"failover","health":"degraded","text":"late"}'`,
		Example: "  tidalctl fleet status\n  tidalctl fleet status --by region\n  tidalctl fleet events pg-17",
	}, newFleetStatusCmd(f), top, newFleetEventsCmd(f), newFleetForgetCmd(f), newFleetKeyCmd(f))
}

func newFleetStatusCmd(f *kit.Factory) *cobra.Command {
	f.Prints("fleet", "The health of the clusters that report to an event hub: fleet status.", api.FleetStatus{})
	var q client.FleetQuery
	var exitCode bool
	cmd := &cobra.Command{
		Use:     "status",
		Aliases: []string{"list"},
		Short:   "Summarize fleet health and list the least healthy clusters",
		Long: `Count clusters by health and list the least healthy: critical first, then unknown, then
degraded. SINCE is how long a cluster has been in that state. A cluster becomes "unknown"
when it has been silent for longer than the interval it announced.

The exit code is 0 whenever the hub responds. With --exit-code, it reflects the least healthy
cluster: 0 for ok, 10 for degraded, 11 for critical or unknown.

If the responding member is cut off, the command tries the others. If none is up to date, or
the hub cannot read its MySQL database, the output shows when the data went stale, and
--exit-code returns 11.`,
		Example:     "  tidalctl fleet status\n  tidalctl fleet status --by region --match 'carts-*,region=eu'\n  tidalctl fleet status --exit-code",
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.Show(cmd, fleetNotRead, func(c *client.Client, ctx context.Context) (output.Document, error) {
				s, _, err := c.FleetStatus(ctx, q)
				d := fleetDocument(s, q.Match != "", time.Now())
				if exitCode {
					d.Exit, err = healthExit(s.Health), unknownHealth(fleetNotRead, err)
				}
				return d, err
			})
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&q.By, "by", "", "also group the counts by this `label`")
	flags.StringVar(&q.Match, "match", "", "only clusters that match label=value or a name `pattern`; separate several with commas")
	flags.IntVar(&q.Limit, "limit", 0, "show up to this many clusters")
	flags.BoolVar(&exitCode, "exit-code", false, "exit with 10 if a cluster is degraded, 11 if one is critical or unknown or the data is stale")
	return cmd
}

// fleetAnswer is what fleet status prints.
type fleetAnswer api.FleetStatus

// Incomplete implements kit.Partial.
func (a fleetAnswer) Incomplete() (reasons []string) {
	if a.More > 0 {
		reasons = append(reasons, words.Count(uint64(a.More))+" clusters are not shown; --limit shows more")
	}
	if a.Full {
		reasons = append(reasons, "the hub has the maximum number of clusters and rejects new ones, so they are not shown")
	}
	return reasons
}

// fleetDocument shows the fleet, or a filtered part of it, as it was at a time.
func fleetDocument(s api.FleetStatus, filtered bool, at time.Time) output.Document {
	return output.Document{Kind: "fleet", Value: fleetAnswer(s), Names: kit.NamesOf(s.Rows, func(r api.ClusterEvent) string { return r.Cluster }), View: func(wide bool) output.View {
		v := output.View{Level: s.Health, Headline: fleetHeadline(s.Counts)}
		markStale(&v, s.Stale, at)
		if len(s.Groups) > 0 {
			v.Sections = append(v.Sections, groupRows(s))
		}
		t := kit.Table("cluster", "health", "since>")
		if len(s.Groups) > 0 {
			t.Title = "the worst clusters"
		}
		labels := labelsOf(s, wide)
		for _, l := range labels {
			t.Columns = append(t.Columns, output.Column{Title: l})
		}
		kit.AddColumns(&t, "why")
		for _, r := range s.Rows {
			row := []string{r.Cluster, r.Health, words.Age(at.Sub(r.Since))}
			for _, l := range labels {
				row = append(row, cmp.Or(r.Labels[l], "-"))
			}
			kit.AddRow(&t, append(row, cmp.Or(r.Text, r.Kind))...)
		}
		if len(s.Rows) > 0 {
			v.Sections = append(v.Sections, t)
		}
		if len(s.Rows) == 0 && s.More == 0 && !filtered {
			v.Notes = append(v.Notes, "clusters appear once they publish their first event; see tidalctl fleet --help for an example")
		}
		if s.More > 0 {
			v.Notes = append(v.Notes, fmt.Sprintf("%s more clusters are not shown; --limit shows more", words.Count(uint64(s.More))))
		}
		if s.Full {
			v.Notes = append(v.Notes, "the hub is full: it rejects new clusters, so they are not shown; tidalctl fleet forget removes old ones")
		}
		return v
	}}
}

// markStale says in a view that its data is stale, if it is.
func markStale(v *output.View, stale *api.FleetStale, at time.Time) {
	if stale == nil {
		return
	}
	if v.Level != api.HealthCritical {
		v.Level = api.HealthUnknown
	}
	v.Headline += " (stale)"
	v.Notes = append(v.Notes, fleet.StaleNotice(*stale, at))
}

// fleetHeadline is like "3 clusters: 1 critical, 1 unknown".
func fleetHeadline(counts map[string]int) string {
	total := 0
	var parts []string
	for _, health := range []string{api.HealthCritical, api.HealthUnknown, api.HealthDegraded, api.HealthOK} {
		total += counts[health]
		if counts[health] > 0 {
			parts = append(parts, words.Count(uint64(counts[health]))+" "+health)
		}
	}
	if total == 0 {
		return "no clusters"
	}
	return words.Plural(total, "cluster") + ": " + strings.Join(parts, ", ")
}

func groupRows(s api.FleetStatus) output.Section {
	t := output.Section{Title: "by " + s.By, Columns: []output.Column{{Title: s.By}}}
	healths := []string{api.HealthCritical, api.HealthUnknown, api.HealthDegraded, api.HealthOK}
	for _, h := range healths {
		t.Columns = append(t.Columns, output.Column{Title: h, Right: true})
	}
	for _, g := range s.Groups {
		row := []string{cmp.Or(g.Value, "-")}
		for _, h := range healths {
			row = append(row, words.Count(uint64(g.Counts[h])))
		}
		kit.AddRow(&t, row...)
	}
	return t
}

// labelsOf returns the labels with a column: the one that is counted, and others by name. Three at most, if not wide.
func labelsOf(s api.FleetStatus, wide bool) []string {
	var all []string
	for _, r := range s.Rows {
		for l := range r.Labels {
			if !slices.Contains(all, l) {
				all = append(all, l)
			}
		}
	}
	slices.Sort(all)
	if i := slices.Index(all, s.By); i > 0 {
		all = append([]string{s.By}, slices.Delete(all, i, i+1)...)
	}
	const most = 3
	if !wide && len(all) > most {
		all = all[:most]
	}
	return all
}

func newFleetEventsCmd(f *kit.Factory) *cobra.Command {
	f.Prints("cluster-events", "A cluster's events, newest first: fleet events, fleet forget.", api.ClusterHistory{})
	var after string
	var limit int
	cmd := &cobra.Command{
		Use:               "events CLUSTER",
		Short:             "Show a cluster's events, newest first",
		Long:              "Show a cluster's events, newest first, as far back as the hub retains them\n(events.retain).",
		Example:           "  tidalctl fleet events pg-17\n  tidalctl fleet events pg-17 -o json",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.FromCluster(clusterNames).First,
		RunE: func(cmd *cobra.Command, args []string) error {
			return f.Show(cmd, "the events of "+args[0]+" could not be read", func(c *client.Client, ctx context.Context) (output.Document, error) {
				h, _, err := c.ClusterHistory(ctx, args[0], after, limit)
				return clusterDocument(h), err
			})
		},
	}
	cmd.Flags().StringVar(&after, "after", "", "continue after this `position`, taken from the previous page")
	cmd.Flags().IntVar(&limit, "limit", 0, "show up to this many events")
	return cmd
}

// clusterEvents is what fleet events and fleet forget print.
type clusterEvents api.ClusterHistory

// Incomplete implements kit.Partial.
func (h clusterEvents) Incomplete() (reasons []string) {
	if h.Next != "" {
		reasons = append(reasons, "there are older events; --after "+words.Quote(h.Next)+" shows them")
	}
	return reasons
}

func clusterDocument(h api.ClusterHistory) output.Document {
	return output.Document{Kind: "cluster-events", Value: clusterEvents(h), Names: []string{h.Cluster}, View: func(bool) output.View {
		t := kit.Table("time", "kind", "health", "text")
		for _, e := range h.Events {
			if e.Removed {
				e.Kind = "removed"
			}
			kit.AddRow(&t, e.At.Format(time.RFC3339), e.Kind, cmp.Or(e.Health, "-"), cmp.Or(e.Text, "-"))
		}
		v := output.View{Sections: []output.Section{t}}
		if len(h.Events) > 0 {
			v.Level, v.Headline = cmp.Or(h.Events[0].Health, api.HealthUnknown), h.Cluster
		}
		markStale(&v, h.Stale, time.Now())
		if h.Next != "" {
			v.Notes = append(v.Notes, "there are older events: --after "+words.Quote(h.Next))
		}
		return v
	}}
}

func newFleetForgetCmd(f *kit.Factory) *cobra.Command {
	var confirmed string
	cmd := &cobra.Command{
		Use:   "forget CLUSTER",
		Short: "Remove a cluster from the event hub",
		Long: `Remove a decommissioned cluster from the event hub. It reappears if it publishes another
event.`,
		Example:           "  tidalctl fleet forget pg-17\n  tidalctl fleet forget pg-17 --confirm=pg-17",
		Annotations:       ctl.ImpactDestroy.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.FromCluster(clusterNames).First,
		RunE: func(cmd *cobra.Command, args []string) error {
			notDone := "the cluster " + args[0] + " was not removed from the hub"
			if err := f.ConfirmName(cmd.Context(), confirmed, args[0], ctl.Lines("The hub will no longer show "+args[0]+" or report that it has gone silent.")); err != nil {
				return ctl.Failed(notDone, err)
			}
			return f.Show(cmd, notDone, func(c *client.Client, ctx context.Context) (output.Document, error) {
				e, _, err := c.ForgetCluster(ctx, args[0])
				d := clusterDocument(api.ClusterHistory{Cluster: args[0], Events: []api.ClusterEvent{e}})
				d.View = func(bool) output.View { return output.View{Headline: "removed " + args[0] + " from the hub"} }
				return d, err
			})
		},
	}
	cmd.Flags().StringVar(&confirmed, "confirm", "", "confirm with the cluster's `name` instead of typing it")
	f.FromCluster(clusterNames).Complete(cmd, "confirm")
	return f.WithPreview(cmd, previewForget(f))
}

func newFleetKeyCmd(f *kit.Factory) *cobra.Command {
	f.Prints("fleet-key", "A publish-only key for matching clusters: fleet key.", api.FleetKey{})
	return &cobra.Command{
		Use:   "key PATTERN",
		Short: "Create a publish-only key for matching clusters",
		Long: `Create an API key that can only publish events, and only for clusters whose names match the
pattern. The hub does not store these keys. They stay valid until the members'
auth.peer_key_file changes.`,
		Example:     "  tidalctl fleet key 'carts-*'\n  (umask 077; tidalctl fleet key pg-17 > pg-17.key)",
		Annotations: ctl.ImpactRead.Annotation(),
		Args:        cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return f.Show(cmd, "no key was created", func(c *client.Client, ctx context.Context) (output.Document, error) {
				k, _, err := c.FleetKey(ctx, args[0])
				return output.Document{Kind: "fleet-key", Value: k, Names: []string{k.Key}, View: func(bool) output.View { return output.View{Headline: k.Key} }}, err
			})
		},
	}
}

const fleetNotRead = "the fleet status could not be read"

func previewForget(f *kit.Factory) kit.Preview {
	return f.OnLeader(func(ctx context.Context, c *client.Client, _ api.Status, args []string) (api.Check, error) {
		kit.WouldAsk(ctx, args[0])
		h, _, err := c.ClusterHistory(ctx, args[0], "", 1)
		return kit.Effect("the hub would no longer show %s or report that it has gone silent", h.Cluster), err
	})
}

func clusterNames(ctx context.Context, c *client.Client) ([]kit.Offer, error) {
	s, _, err := c.FleetStatus(ctx, client.FleetQuery{Limit: api.MaxFleetRowsLimit})
	return kit.Offers(s.Rows, func(e api.ClusterEvent) (string, string) { return e.Cluster, e.Health }), err
}
