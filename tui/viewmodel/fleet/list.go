package fleet

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// healthOrder lists the health levels from worst to best, in the same order as the hub.
var healthOrder = [...]string{api.HealthCritical, api.HealthUnknown, api.HealthDegraded, api.HealthOK}

// healthCounts holds the number of clusters at each level in healthOrder.
type healthCounts [len(healthOrder)]int

func (c healthCounts) total() int { return c[0] + c[1] + c[2] + c[3] }

// cluster is the latest event of a cluster. It does not change once it is in a list.
type cluster struct {
	api.ClusterEvent
	rank   int    // index in healthOrder
	values string // label values, sorted by label name
	text   string // what a filter searches, in lower case
}

func newCluster(e api.ClusterEvent) *cluster {
	if !slices.Contains(healthOrder[:], e.Health) {
		e.Health = api.HealthUnknown
	}
	var values []string
	text := []string{e.Cluster, e.Health, e.Kind, e.Text}
	for _, name := range slices.Sorted(maps.Keys(e.Labels)) {
		values, text = append(values, e.Labels[name]), append(text, name+"="+e.Labels[name])
	}
	return &cluster{e, slices.Index(healthOrder[:], e.Health), strings.Join(values, " "), strings.ToLower(strings.Join(text, " "))}
}

func clustersByName(a, b *cluster) int { return strings.Compare(a.Cluster, b.Cluster) }

func clustersByHealth(a, b *cluster) int {
	return cmp.Or(cmp.Compare(a.rank, b.rank), b.Since.Compare(a.Since), clustersByName(a, b))
}

// List is an immutable snapshot of a fleet, so the screen can read it while the next one is being built.
type List struct {
	byName, byHealth       []*cluster
	counts                 healthCounts
	groups                 []labelGroup // the worst first
	nameBytes, valuesBytes int          // longest lengths seen, so that columns keep their width while scrolling
	full                   bool
	stale                  *api.FleetStale
}

// Stale returns a copy of l that is marked stale for the reason why. If why is nil, it returns l.
func (l *List) Stale(why *api.FleetStale) *List {
	if why == nil {
		return l
	}
	marked := *l
	marked.stale = why
	return &marked
}

// labelGroup counts the clusters that share a label value.
type labelGroup struct {
	label  string // name=value
	counts healthCounts
}

// maxGroups limits the label groups that are kept. It is more than fit on a screen.
const maxGroups = 100

// Worst returns a partial list that contains only the rows in s, but has the whole fleet's counts.
func Worst(s api.FleetStatus) *List {
	l := new(Index).Apply(s.Rows, s.Full)
	if s.More > 0 {
		l.groups = nil // they would count only a part
		for rank, health := range healthOrder {
			l.counts[rank] = s.Counts[health]
		}
	}
	return l
}

// Len returns the number of clusters that have a row. A nil list has none.
func (l *List) Len() int {
	if l == nil {
		return 0
	}
	return len(l.byName)
}

func (l *List) find(name string) *cluster {
	if l == nil {
		return nil
	}
	at, ok := slices.BinarySearchFunc(l.byName, name, func(c *cluster, name string) int { return strings.Compare(c.Cluster, name) })
	if !ok {
		return nil
	}
	return l.byName[at]
}

// Index builds each List incrementally from the previous one, without re-sorting all clusters. The zero value
// is an empty fleet. It is not safe for concurrent use.
type Index struct {
	list   *List
	labels map[string]healthCounts // by name=value
}

// Apply returns the list that results from changes, which must contain at most one event per cluster. An
// event with Removed set removes its cluster. full means that the hub is rejecting new clusters. If nothing
// has changed, Apply returns the previous list.
func (x *Index) Apply(changes []api.ClusterEvent, full bool) *List {
	if x.list == nil {
		x.list, x.labels = &List{}, map[string]healthCounts{}
	}
	if len(changes) == 0 && full == x.list.full {
		return x.list
	}
	next := *x.list
	var gone, added []*cluster
	for _, e := range changes {
		if old := x.list.find(e.Cluster); old != nil {
			gone = append(gone, old)
			x.count(&next, old, -1)
		}
		if !e.Removed {
			c := newCluster(e)
			added = append(added, c)
			x.count(&next, c, 1)
			next.nameBytes, next.valuesBytes = max(next.nameBytes, len(c.Cluster)), max(next.valuesBytes, len(c.values))
		}
	}
	next.byName = patchClusters(next.byName, gone, added, clustersByName)
	next.byHealth = patchClusters(next.byHealth, gone, added, clustersByHealth)
	next.groups, next.full = x.worstGroups(len(next.byName)), full
	x.list = &next
	return x.list
}

func (x *Index) count(l *List, c *cluster, by int) {
	l.counts[c.rank] += by
	for name, value := range c.Labels {
		label := name + "=" + value
		counts := x.labels[label]
		counts[c.rank] += by
		if counts.total() == 0 {
			delete(x.labels, label)
		} else {
			x.labels[label] = counts
		}
	}
}

// worstGroups returns the label values with the most unhealthy clusters. In a large fleet, it omits values
// that are unique to one cluster, such as host names, because they add nothing to that cluster's row.
func (x *Index) worstGroups(clusters int) []labelGroup {
	var groups []labelGroup
	for label, counts := range x.labels {
		if counts.total() > 1 || clusters <= maxGroups {
			groups = append(groups, labelGroup{label, counts})
		}
	}
	slices.SortFunc(groups, func(a, b labelGroup) int {
		return cmp.Or(slices.Compare(b.counts[:], a.counts[:]), strings.Compare(a.label, b.label))
	})
	return slices.Clone(groups[:min(len(groups), maxGroups)])
}

// patchClusters returns a copy of sorted with gone removed and added merged in. It sorts gone and added in
// place.
func patchClusters(sorted, gone, added []*cluster, order func(a, b *cluster) int) []*cluster {
	slices.SortFunc(gone, order)
	slices.SortFunc(added, order)
	out := make([]*cluster, 0, len(sorted)-len(gone)+len(added))
	keep := func(part []*cluster) {
		for _, c := range part {
			if len(gone) > 0 && gone[0] == c {
				gone = gone[1:]
			} else {
				out = append(out, c)
			}
		}
	}
	for _, c := range added {
		at, _ := slices.BinarySearchFunc(sorted, c, order)
		keep(sorted[:at])
		out, sorted = append(out, c), sorted[at:]
	}
	keep(sorted)
	return out
}

// Query chooses and orders the rows of a list. Equal queries have equal rows.
type Query struct {
	List   *List  // nil until the first list has loaded
	Filter string // substring of the name, health, text or a name=value label; a leading "!" negates it
	ByName bool   // if false, sort worst first, then by most recent health change
}

// Rows are the clusters that a query has chosen.
type Rows struct {
	Query
	rows   []*cluster
	counts healthCounts
}

// Rows runs the query. With a filter it reads every cluster, so a screen calls it in the background. The methods of the
// result take constant or logarithmic time.
func (q Query) Rows() Rows {
	if q.List == nil {
		return Rows{Query: q}
	}
	all := q.List.byHealth
	if q.ByName {
		all = q.List.byName
	}
	if strings.TrimPrefix(q.Filter, "!") == "" {
		return Rows{q, all, q.List.counts}
	}
	r, matches := Rows{Query: q}, viewmodel.Matcher(q.Filter)
	for _, c := range all {
		if matches(c.text) {
			r.rows = append(r.rows, c)
			r.counts[c.rank]++
		}
	}
	return r
}

// Len returns the number of rows.
func (r Rows) Len() int { return len(r.rows) }

// At returns the latest event of the cluster in a row, or the zero event if there is no such row.
func (r Rows) At(row int) api.ClusterEvent {
	if row < 0 || row >= len(r.rows) {
		return api.ClusterEvent{}
	}
	return r.rows[row].ClusterEvent
}

// Index returns the row of a cluster, and false if it has none.
func (r Rows) Index(name string) (int, bool) {
	c := r.List.find(name)
	if c == nil {
		return 0, false
	}
	if r.ByName {
		return slices.BinarySearchFunc(r.rows, c, clustersByName)
	}
	return slices.BinarySearchFunc(r.rows, c, clustersByHealth)
}
