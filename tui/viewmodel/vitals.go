package viewmodel

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// vitalsDelay is the maximum age at which vitals still count as current.
const vitalsDelay = 5 * time.Second

// second holds the vitals of one second. A nil or missing value is unknown.
type second struct {
	end     time.Time // local time
	cluster *api.Vitals
	members map[string]*api.Vitals
}

// vitals holds the last five minutes of per-second metrics, oldest first.
type vitals []second

// add returns v with a series that was received at the given time, as a new value.
func (v vitals) add(series *api.VitalsSeries, at time.Time) vitals {
	if series == nil {
		return v
	}
	end := series.End
	if at.Sub(end).Abs() >= vitalsDelay { // The clocks are skewed, and the charts use local time.
		end = at
	}
	end = end.Truncate(time.Second)
	var fresh vitals
	for i, cluster := range series.Cluster {
		ago := len(series.Cluster) - 1 - i
		s := second{end.Add(-time.Duration(ago) * time.Second), cluster, map[string]*api.Vitals{}}
		for _, m := range series.Members {
			if k := len(m.Series) - 1 - ago; k >= 0 && m.Series[k] != nil {
				s.members[m.Name] = m.Series[k]
			}
		}
		if cluster != nil || len(s.members) > 0 {
			fresh = append(fresh, s)
		}
	}
	return v.merge(fresh, at.Add(vitalsDelay))
}

// merge returns the seconds of v and other in the window that ends at limit. A member that has stopped responding no
// longer reports its past, so the more complete version of a second wins.
func (v vitals) merge(other vitals, limit time.Time) vitals {
	out := append(make(vitals, 0, len(v)+len(other)), v...)
	for _, s := range other {
		i, found := slices.BinarySearchFunc(out, s.end, func(x second, end time.Time) int { return x.end.Compare(end) })
		if !found {
			out = slices.Insert(out, i, s)
			continue
		}
		old := out[i]
		if s.cluster == nil || old.cluster != nil && old.cluster.Unreported < s.cluster.Unreported {
			s.cluster = old.cluster
		}
		members := maps.Clone(old.members)
		maps.Copy(members, s.members)
		out[i] = second{s.end, s.cluster, members}
	}
	return slices.DeleteFunc(out, func(s second) bool { return s.end.After(limit) || limit.Sub(s.end) > window+vitalsDelay })
}

// of returns member's vitals for this second, or the cluster's if member is "".
func (s second) of(member string) *api.Vitals {
	if member == "" {
		return s.cluster
	}
	return s.members[member]
}

// measure picks one value from vitals; it returns unknown if they lack it.
type measure func(*api.Vitals) float64

// readings returns the time series that pick selects for member, or for the whole cluster if member is "".
func (v vitals) readings(member string, pick measure) []reading {
	out := make([]reading, 0, len(v))
	for _, s := range v {
		x := s.of(member)
		if x == nil {
			continue
		}
		if n := len(out); n > 0 && s.end.Sub(out[n-1].at) > time.Second { // Mark the gap, which the next reading would otherwise cover.
			out = append(out, reading{s.end.Add(-time.Second), unknown})
		}
		out = append(out, reading{s.end, pick(x)})
	}
	return out
}

// latest returns member's newest vitals that contain pick's value and are still current at now, or nil. An
// empty member means the whole cluster.
func (v vitals) latest(member string, now time.Time, pick measure) *api.Vitals {
	for i := len(v) - 1; i >= 0 && now.Sub(v[i].end) <= vitalsDelay; i-- {
		if x := v[i].of(member); x != nil && pick(x) >= 0 {
			return x
		}
	}
	return nil
}

func writesOf(v *api.Vitals) float64 { return float64(v.Writes) }
func readsOf(v *api.Vitals) float64  { return float64(v.Reads) }
func errorsOf(v *api.Vitals) float64 { return float64(v.Errors) }
func lagOf(v *api.Vitals) float64    { return known(v.LagEvents) }
func cpuOf(v *api.Vitals) float64    { return known(v.CPUPercent) }
func memoryOf(v *api.Vitals) float64 { return known(v.MemoryBytes) }

func known[T uint64 | float64](v *T) float64 {
	if v == nil {
		return unknown
	}
	return float64(*v)
}

// percentiles returns the measures of the median and the 99th percentile of a latency.
func percentiles(of func(*api.Vitals) *api.Latency) (p50, p99 measure) {
	none := &api.Latency{P50MS: unknown, P99MS: unknown}
	return func(v *api.Vitals) float64 { return cmp.Or(of(v), none).P50MS }, func(v *api.Vitals) float64 { return cmp.Or(of(v), none).P99MS }
}
