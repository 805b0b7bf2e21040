package eventhub

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// StatusQuery selects what Status returns.
type StatusQuery struct {
	By    string // a label
	Match string // terms with commas between them: label=value, or a pattern of names like carts-*
	Limit int    // rows
}

// Status counts the clusters by health, and returns the worst.
func (h *Hub) Status(q StatusQuery) (api.FleetStatus, error) {
	matches, err := matcher(q.Match)
	if err != nil {
		return api.FleetStatus{}, err
	}
	h.mu.Lock()
	if _, err := h.refresh(); err != nil {
		h.mu.Unlock()
		return api.FleetStatus{}, err
	}
	rows, full := slices.Clone(h.mu.window.rows), h.mu.window.full()
	h.mu.Unlock()

	out := api.FleetStatus{Health: api.HealthUnknown, Counts: map[string]int{}, By: q.By, Rows: []api.ClusterEvent{}, Full: full}
	var counts [entity.HealthCritical + 1]int
	groups := map[string]*[entity.HealthCritical + 1]int{}
	shown := rows[:0]
	for _, r := range rows {
		if r.removed || !matches(r) {
			continue
		}
		shown = append(shown, r)
		counts[r.health]++
		if q.By != "" {
			g := groups[r.labels[q.By]]
			if g == nil {
				g = new([entity.HealthCritical + 1]int)
				groups[r.labels[q.By]] = g
			}
			g[r.health]++
		}
	}
	out.Counts = named(counts)
	for _, x := range slices.Backward(healths) {
		if counts[x.health] > 0 {
			out.Health = x.name
		}
	}
	if out.Stale = h.Stale(); out.Stale != nil && out.Health != api.HealthCritical {
		out.Health = api.HealthUnknown // also for clients that do not know the field stale
	}
	for value, g := range groups {
		out.Groups = append(out.Groups, api.FleetGroup{Value: value, Counts: named(*g)})
	}
	slices.SortFunc(out.Groups, func(a, b api.FleetGroup) int { return strings.Compare(a.Value, b.Value) })
	out.More = len(shown)
	for _, r := range worst(shown, counts, q.Limit) {
		e, err := decoded(r.json)
		if err != nil {
			return out, err
		}
		out.Rows = append(out.Rows, e)
		out.More--
	}
	return out, nil
}

func named(counts [entity.HealthCritical + 1]int) map[string]int {
	all := map[string]int{}
	for _, x := range healths {
		all[x.name] = counts[x.health]
	}
	return all
}

// worst returns up to limit rows, the worst first; among equals, those whose health changed last. It sorts only the rows of
// the healths that it needs.
func worst(rows []*row, counts [entity.HealthCritical + 1]int, limit int) (out []*row) {
	for _, x := range healths {
		if len(out) >= limit || counts[x.health] == 0 {
			continue
		}
		from := len(out)
		for _, r := range rows {
			if r.health == x.health {
				out = append(out, r)
			}
		}
		slices.SortFunc(out[from:], func(a, b *row) int {
			return cmp.Or(cmp.Compare(b.since, a.since), strings.Compare(a.cluster, b.cluster))
		})
	}
	return out[:min(limit, len(out))]
}

// matcher reads the terms of StatusQuery.Match.
func matcher(terms string) (func(*row) bool, error) {
	var all []func(*row) bool
	if terms != "" {
		for term := range strings.SplitSeq(terms, ",") {
			if label, value, ok := strings.Cut(term, "="); ok {
				all = append(all, func(r *row) bool { return r.labels[label] == value })
				continue
			}
			if _, err := path.Match(term, ""); err != nil || term == "" {
				return nil, api.BadField("match", "%q is neither label=value nor a name pattern such as carts-*", api.Shortened(term))
			}
			all = append(all, func(r *row) bool {
				ok, _ := path.Match(term, r.cluster)
				return ok
			})
		}
	}
	return func(r *row) bool {
		return !slices.ContainsFunc(all, func(f func(*row) bool) bool { return !f(r) })
	}, nil
}

// History returns the events of a cluster, the newest first: from the revision before on, 0 for the latest.
func (h *Hub) History(cluster string, before uint64, limit int) (api.ClusterHistory, error) {
	out := api.ClusterHistory{Cluster: cluster, Events: []api.ClusterEvent{}, Stale: h.Stale()}
	s, err := h.opts.State()
	if err != nil {
		return out, err
	}
	defer s.Close()
	r, err := s.Row(cluster)
	if err == nil && r.Revision == 0 {
		_, err = h.row(cluster) // there is none
	}
	if err != nil {
		return out, err
	}
	if before > s.Hub().Revision {
		return out, api.BadField("after", "%d is above the revision of the hub, %d", before, s.Hub().Revision)
	}
	next := cmp.Or(before, r.Revision)
	for first := s.Hub().First; next >= first && next != 0 && len(out.Events) < limit; {
		foreign := false
		var e api.ClusterEvent
		var invalid error
		if err := s.Change(next, func(c entity.EventChange) {
			foreign = c.Row.Cluster != cluster
			e, invalid = decoded(appendRow(nil, c.Row))
			next = c.Before
		}); err != nil || invalid != nil {
			return out, cmp.Or(err, invalid)
		}
		out.Events = append(out.Events, e)
		if foreign {
			return out, api.BadField("after", "%d is not from the field next of a response about %q", before, api.Shortened(cluster))
		}
	}
	if next != 0 && next >= s.Hub().First {
		out.Next = strconv.FormatUint(next, 10)
	}
	return out, nil
}
