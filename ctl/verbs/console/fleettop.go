package console

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui"
	"github.com/tidaldb/tidal/tui/viewmodel/fleet"
)

// NewFleetTopCmd returns the "tidalctl fleet top" command.
func NewFleetTopCmd(f *kit.Factory) *cobra.Command {
	o := &topOptions{f: f, Speed: 1}
	var match string
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Watch a fleet's clusters in a full-screen dashboard",
		Long: `Watch a fleet's clusters in a full-screen dashboard, least healthy first. The
keys are the same as in "tidalctl top"; press "?" to list them. If a context is
named after the selected cluster, enter opens "tidalctl top" for that cluster,
and quitting it returns to the fleet.

If the hub does not respond, the dashboard shows the last known values and
their age. It also shows whether the hub's own data is stale, and since when.`,
		Example:     "  tidalctl fleet top\n  tidalctl fleet top --match region=eu",
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !o.screen() {
				return &cmderr.UsageError{Code: "no_terminal", Detail: "fleet top needs a terminal", Try: []string{"tidalctl fleet status"}}
			}
			if err := o.check(false); err != nil {
				return err
			}
			matches, err := clusterMatcher(match)
			if err != nil {
				return err
			}
			c, err := f.Connect()
			if err != nil {
				return ctl.Failed("could not read the fleet status", err)
			}
			names, _ := contexts.Names(f.Env) // Connect has already rejected a broken contexts file, unless the hub was given without one.
			known := map[string]bool{}
			for _, name := range names {
				known[name] = true
			}
			return fullScreen(cmd.Context(), f, func(ctx context.Context) error {
				return tui.RunFleet(ctx, tui.FleetOptions{
					In: f.IO.In, Out: f.IO.Out, Source: newFleetSource(c, match, matches), Interval: o.Interval, Contexts: known, Cluster: f.Selection().Name(),
					Theme: o.theme(), AskBackground: o.Theme == "auto" && f.Printer().Color, Commands: f.Commands, Now: time.Now,
					Open: func(ctx context.Context, name string) error { return openCluster(ctx, f, cmd.Flags(), name) },
				})
			})
		},
	}
	flags := cmd.Flags()
	flags.DurationVar(&o.Interval, "interval", time.Second, "`duration` between refreshes, 250ms to 1m")
	flags.StringVar(&match, "match", "", "show only clusters that match label=value or a name `pattern`; separate several with commas")
	flags.StringVar(&o.Theme, "theme", "auto", "`colours` to suit the background: dark, light, or auto to detect it")
	flags.BoolVar(&o.ReadOnly, "read-only", false, "disable commands that make changes in the clusters that you open")
	kit.FlagWords(cmd, "theme", themes...)
	return cmd
}

// openCluster runs "tidalctl top" for the named context as a separate invocation, so that it does not inherit
// the hub's endpoints or key. It does inherit the console's flags.
func openCluster(ctx context.Context, f *kit.Factory, flags *pflag.FlagSet, name string) error {
	line := []string{"top", "--context=" + name}
	flags.Visit(func(flag *pflag.Flag) {
		if slices.Contains([]string{"interval", "theme", "color", "ascii", "timeout", "read-only"}, flag.Name) {
			line = append(line, "--"+flag.Name+"="+flag.Value.String())
		}
	})
	var said bytes.Buffer
	streams := *f.IO
	streams.Err, streams.ErrTTY = &said, false // The fleet screen would immediately overwrite an error.
	switch ctl.Run(ctx, &ctl.Factory{IO: &streams, Env: f.Env, Build: f.Build, Transport: f.Transport}, f.Tree, line) {
	case exitcode.OK:
		return nil
	case exitcode.Interrupted:
		return tui.ErrInterrupted
	}
	return errors.New(strings.Join(strings.Fields(said.String()), " "))
}

// clusterMatcher evaluates --match on the client, in the same way as the hub does for "fleet status". The
// hub's change feed has no such filter.
func clusterMatcher(match string) (func(api.ClusterEvent) bool, error) {
	var terms []string
	if match != "" {
		terms = strings.Split(match, ",")
	}
	for _, term := range terms {
		if _, err := path.Match(term, ""); !strings.Contains(term, "=") && (err != nil || term == "") {
			return nil, kit.BadArgument(fmt.Sprintf("--match: %q is neither label=value nor a name pattern such as carts-*", term), "tidalctl fleet top --help")
		}
	}
	return func(e api.ClusterEvent) bool {
		return !slices.ContainsFunc(terms, func(term string) bool {
			if label, value, ok := strings.Cut(term, "="); ok {
				return e.Labels[label] != value
			}
			matches, _ := path.Match(term, e.Cluster) // the pattern was checked above
			return !matches
		})
	}, nil
}

// fleetSource loads the whole fleet once and then follows its changes. It acts as the event source for its
// own mirror, so that it can see which clusters have changed.
type fleetSource struct {
	*client.Client
	match   string
	matches func(api.ClusterEvent) bool
	begun   bool // the worst clusters were read
	mirror  *client.EventMirror
	index   fleet.Index
	list    *fleet.List

	// These describe the pages that were read since list was made.
	changed  map[string]bool
	reloaded bool // the mirror did a full reload, so changed may be missing removals
	advanced bool // the mirror has applied these pages
	full     bool
}

func newFleetSource(c *client.Client, match string, matches func(api.ClusterEvent) bool) *fleetSource {
	s := &fleetSource{Client: c, match: match, matches: matches, changed: map[string]bool{}}
	s.mirror = client.NewEventMirror(s, client.MirrorOptions{Changed: func() { s.advanced = true }})
	return s
}

// EventsPage implements client.EventSource.
func (s *fleetSource) EventsPage(ctx context.Context, q client.EventsQuery) (api.EventsPage, error) {
	page, err := s.Client.EventsPage(ctx, q)
	if err == nil {
		s.reloaded, s.full = true, page.Full
	}
	return page, err
}

// EventChanges implements client.EventSource.
func (s *fleetSource) EventChanges(ctx context.Context, after string, limit int) (api.EventsPage, error) {
	page, err := s.Client.EventChanges(ctx, after, limit)
	if err == nil {
		s.full = page.Full
		for _, e := range page.Events {
			s.changed[e.Cluster] = true
		}
	}
	return page, err
}

// Clusters implements tui.FleetSource. A large fleet takes seconds to read, so the first list has only the worst clusters.
func (s *fleetSource) Clusters(ctx context.Context) (*fleet.List, error) {
	if !s.begun {
		status, _, err := s.FleetStatus(ctx, client.FleetQuery{Match: s.match, Limit: api.MaxFleetRowsLimit})
		if err != nil {
			return nil, err
		}
		s.begun = true
		return fleet.Worst(status).Stale(status.Stale), nil
	}
	for current := false; !current; {
		var err error
		current, err = s.mirror.Step(ctx)
		if err != nil {
			return nil, err
		}
	}
	if !s.advanced && s.list != nil {
		return s.list.Stale(s.mirror.Stale()), nil
	}
	var changes []api.ClusterEvent
	if s.reloaded {
		s.index, changes = fleet.Index{}, slices.DeleteFunc(s.mirror.All(), func(e api.ClusterEvent) bool { return !s.matches(e) })
	} else {
		for name := range s.changed {
			e, ok := s.mirror.Get(name)
			if !ok || !s.matches(e) {
				e = api.ClusterEvent{Cluster: name, Removed: true}
			}
			changes = append(changes, e)
		}
	}
	clear(s.changed)
	s.list, s.reloaded, s.advanced = s.index.Apply(changes, s.full), false, false
	return s.list.Stale(s.mirror.Stale()), nil
}

// History implements tui.FleetSource.
func (s *fleetSource) History(ctx context.Context, cluster string) (api.ClusterHistory, error) {
	const lines = 50 // more than a screen shows
	history, _, err := s.ClusterHistory(ctx, cluster, "", lines)
	return history, err
}
