package viewmodel

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// fleetHealths are the healths of clusters, the worst first, as the hub orders them.
var fleetHealths = [...]string{api.HealthCritical, api.HealthUnknown, api.HealthDegraded, api.HealthOK}

// fleetCounts are numbers of clusters, in the order of fleetHealths.
type fleetCounts [len(fleetHealths)]int

func (c fleetCounts) total() int { return c[0] + c[1] + c[2] + c[3] }

// fleetCluster is the latest event of a cluster. It does not change once it is in a list.
type fleetCluster struct {
	api.ClusterEvent
	rank   int    // index in fleetHealths
	values string // of its labels, in the order of their names
	text   string // what a filter searches, in lower case
}

func newFleetCluster(e api.ClusterEvent) *fleetCluster {
	if !slices.Contains(fleetHealths[:], e.Health) {
		e.Health = api.HealthUnknown
	}
	var values []string
	text := []string{e.Cluster, e.Health, e.Kind, e.Text}
	for _, name := range slices.Sorted(maps.Keys(e.Labels)) {
		values, text = append(values, e.Labels[name]), append(text, name+"="+e.Labels[name])
	}
	return &fleetCluster{e, slices.Index(fleetHealths[:], e.Health), strings.Join(values, " "), strings.ToLower(strings.Join(text, " "))}
}

func clustersByName(a, b *fleetCluster) int { return strings.Compare(a.Cluster, b.Cluster) }

func clustersByHealth(a, b *fleetCluster) int {
	return cmp.Or(cmp.Compare(a.rank, b.rank), b.Since.Compare(a.Since), clustersByName(a, b))
}

// FleetList is one state of a fleet. It never changes, so a screen can read it while the next one is made.
type FleetList struct {
	byName, byHealth       []*fleetCluster
	counts                 fleetCounts
	groups                 []fleetGroup // the worst first
	nameBytes, valuesBytes int          // of the longest so far, so that columns keep their width while the list scrolls
	full                   bool
	stale                  *api.FleetStale
}

// Stale returns the list with the reason why it may lack changes; with nil, the list itself.
func (l *FleetList) Stale(why *api.FleetStale) *FleetList {
	if why == nil {
		return l
	}
	marked := *l
	marked.stale = why
	return &marked
}

// fleetGroup counts the clusters that have one value of a label.
type fleetGroup struct {
	label  string // name=value
	counts fleetCounts
}

// maxFleetGroups is more than a screen has lines for.
const maxFleetGroups = 100

// WorstOfFleet returns a list that counts all clusters of a status, but has only its rows.
func WorstOfFleet(s api.FleetStatus) *FleetList {
	l := new(FleetIndex).Apply(s.Rows, s.Full)
	if s.More > 0 {
		l.groups = nil // they would count only a part
		for rank, health := range fleetHealths {
			l.counts[rank] = s.Counts[health]
		}
	}
	return l
}

// Len returns the number of clusters that have a row. A nil list has none.
func (l *FleetList) Len() int {
	if l == nil {
		return 0
	}
	return len(l.byName)
}

func (l *FleetList) find(name string) *fleetCluster {
	if l == nil {
		return nil
	}
	at, ok := slices.BinarySearchFunc(l.byName, name, func(c *fleetCluster, name string) int { return strings.Compare(c.Cluster, name) })
	if !ok {
		return nil
	}
	return l.byName[at]
}

// FleetIndex makes each list of a fleet from the one before, without sorting all clusters again. The zero value is an empty
// fleet. It is not safe for concurrent use.
type FleetIndex struct {
	list   *FleetList
	labels map[string]fleetCounts // by name=value
}

// Apply returns the list after the changes, which has at most one event for each cluster. An event with Removed set removes
// its cluster. full says that the hub refuses further clusters. If nothing has changed, the list is the same as before.
func (x *FleetIndex) Apply(changes []api.ClusterEvent, full bool) *FleetList {
	if x.list == nil {
		x.list, x.labels = &FleetList{}, map[string]fleetCounts{}
	}
	if len(changes) == 0 && full == x.list.full {
		return x.list
	}
	next := *x.list
	var gone, added []*fleetCluster
	for _, e := range changes {
		if old := x.list.find(e.Cluster); old != nil {
			gone = append(gone, old)
			x.count(&next, old, -1)
		}
		if !e.Removed {
			c := newFleetCluster(e)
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

func (x *FleetIndex) count(l *FleetList, c *fleetCluster, by int) {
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

// worstGroups returns the values of labels with the most clusters in trouble. In a large fleet it leaves out values that
// only one cluster has, such as host names, which say nothing that the row of that cluster does not.
func (x *FleetIndex) worstGroups(clusters int) []fleetGroup {
	var groups []fleetGroup
	for label, counts := range x.labels {
		if counts.total() > 1 || clusters <= maxFleetGroups {
			groups = append(groups, fleetGroup{label, counts})
		}
	}
	slices.SortFunc(groups, func(a, b fleetGroup) int {
		return cmp.Or(slices.Compare(b.counts[:], a.counts[:]), strings.Compare(a.label, b.label))
	})
	return slices.Clone(groups[:min(len(groups), maxFleetGroups)])
}

// patchClusters returns a copy of sorted without gone and with added. It sorts these two.
func patchClusters(sorted, gone, added []*fleetCluster, order func(a, b *fleetCluster) int) []*fleetCluster {
	slices.SortFunc(gone, order)
	slices.SortFunc(added, order)
	out := make([]*fleetCluster, 0, len(sorted)-len(gone)+len(added))
	keep := func(part []*fleetCluster) {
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

// FleetQuery chooses and orders the rows of a list. Equal queries have equal rows.
type FleetQuery struct {
	List   *FleetList // nil: none was read yet
	Filter string     // a part of the name, health, text or name=value of a label; after "!", the other clusters
	ByName bool       // otherwise the worst come first, and among equals the one whose health changed last
}

// FleetRows are the clusters that a query has chosen.
type FleetRows struct {
	FleetQuery
	rows   []*fleetCluster
	counts fleetCounts
}

// Rows runs the query. With a filter it reads every cluster, so a screen calls it in the background. The methods of the
// result take constant or logarithmic time.
func (q FleetQuery) Rows() FleetRows {
	if q.List == nil {
		return FleetRows{FleetQuery: q}
	}
	all := q.List.byHealth
	if q.ByName {
		all = q.List.byName
	}
	if strings.TrimPrefix(q.Filter, "!") == "" {
		return FleetRows{q, all, q.List.counts}
	}
	r, matches := FleetRows{FleetQuery: q}, Matcher(q.Filter)
	for _, c := range all {
		if matches(c.text) {
			r.rows = append(r.rows, c)
			r.counts[c.rank]++
		}
	}
	return r
}

// Len returns the number of rows.
func (r FleetRows) Len() int { return len(r.rows) }

// At returns the latest event of the cluster in a row, or the zero event if there is no such row.
func (r FleetRows) At(row int) api.ClusterEvent {
	if row < 0 || row >= len(r.rows) {
		return api.ClusterEvent{}
	}
	return r.rows[row].ClusterEvent
}

// Index returns the row of a cluster, and false if it has none.
func (r FleetRows) Index(name string) (int, bool) {
	c := r.List.find(name)
	if c == nil {
		return 0, false
	}
	if r.ByName {
		return slices.BinarySearchFunc(r.rows, c, clustersByName)
	}
	return slices.BinarySearchFunc(r.rows, c, clustersByHealth)
}
