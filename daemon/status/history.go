package status

import (
	"cmp"
	"context"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/journal"
	"github.com/tidaldb/tidal/daemon/membership"
	"github.com/tidaldb/tidal/daemon/proxy"
)

// History returns the changes of leadership and membership that the members have recorded, oldest first. All are asked at
// once, for FanOut; with ownPart, none is. What several have recorded appears once, as in the first record.
func (c *Cluster) History(ctx context.Context, ownPart bool) api.History {
	out := api.History{Observer: c.self.name, Events: []api.Event{}, Missing: []string{}}
	for _, e := range c.self.opts.Journal.All() {
		if journal.Historic(e.Fact.Kind()) {
			out.Events = append(out.Events, c.self.event(e))
		}
	}
	if ownPart {
		return out
	}
	members := c.self.opts.Member.Roster().Members
	responses := make([][]api.Event, len(members))
	errs := c.Each(ctx, members, func(ctx context.Context, i int, m membership.Member) error {
		if m.Name == c.self.name {
			return nil
		}
		h, err := proxy.Ask[api.History](ctx, c.opts.Remote, m.GRPCAddr, proxy.Get("/cluster/history"))
		responses[i] = h.Events
		return err
	})
	for i, m := range members {
		if errs[i] != nil {
			out.Missing = append(out.Missing, m.Name)
		}
	}
	out.Events = merge(append(responses, out.Events)...)
	return out
}

// merge puts what several members saw in the order of their times, each fact once.
func merge(responses ...[]api.Event) []api.Event {
	all := slices.Concat(responses...)
	slices.SortStableFunc(all, func(a, b api.Event) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Member, b.Member))
	})
	seen := map[string]bool{}
	return slices.DeleteFunc(all, func(e api.Event) bool {
		again := e.Fact != "" && seen[e.Fact]
		seen[e.Fact] = true
		return again
	})
}
