package vitals

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/latency"
)

// Align shifts the samples in s onto the observer's clock, given the times at which the request was sent and
// the response received. It shifts by whole seconds, and only if the clocks certainly differ by more than
// half a second. s may be nil.
func Align(s *api.Samples, sent, received time.Time) {
	if s == nil {
		return
	}
	const tolerance = time.Second / 2
	theirs := time.UnixMilli(s.NowMS)
	if !theirs.Before(sent.Add(-tolerance)) && !theirs.After(received.Add(tolerance)) {
		return
	}
	shift := int64(sent.Add(received.Sub(sent)/2).Sub(theirs).Round(time.Second) / time.Second)
	s.NowMS += shift * 1000
	for i := range s.Seconds {
		s.Seconds[i].End += shift
	}
}

// Source is a member with its aligned samples.
type Source struct {
	Name    string
	Samples *api.Samples // nil if the member reports none
}

// Merge builds the time series for each member and for the cluster, covering the given number of seconds. The
// series end at now if no member has a sample.
func Merge(sources []Source, seconds int, now time.Time) api.VitalsSeries {
	end := commonEnd(sources, now)
	out := api.VitalsSeries{End: time.Unix(end, 0).UTC(), Cluster: make([]*api.Vitals, seconds), Members: make([]api.MemberVitals, len(sources))}
	grid := make([]*api.Sample, seconds*len(sources)) // by second, then by member
	for m, source := range sources {
		out.Members[m] = api.MemberVitals{Name: source.Name, Series: make([]*api.Vitals, seconds)}
		if source.Samples == nil {
			continue
		}
		for i := range source.Samples.Seconds {
			s := &source.Samples.Seconds[i]
			if age := end - s.End; age >= 0 && age < int64(seconds) {
				grid[(seconds-1-int(age))*len(sources)+m] = s
			}
		}
	}
	for i := range seconds {
		var members []*api.Vitals
		out.Cluster[i], members = mergeSecond(grid[i*len(sources) : (i+1)*len(sources)])
		for m, v := range members {
			out.Members[m].Series[i] = v
		}
	}
	return out
}

// commonEnd returns the last second of a series. Members do not sample at exactly the same moment, so the newest second is left
// out while a member has only reached the one before it. A member that is further behind does not hold the series back.
func commonEnd(sources []Source, now time.Time) int64 {
	var ends []int64
	for _, s := range sources {
		if s.Samples != nil && len(s.Samples.Seconds) > 0 {
			ends = append(ends, s.Samples.Seconds[len(s.Samples.Seconds)-1].End)
		}
	}
	if len(ends) == 0 {
		return now.Unix()
	}
	newest := slices.Max(ends)
	if slices.Contains(ends, newest-1) {
		return newest - 1
	}
	return newest
}

// mergeSecond returns the vitals of the cluster and of each member in one second. An unknown sample is nil.
func mergeSecond(samples []*api.Sample) (cluster *api.Vitals, members []*api.Vitals) {
	cluster, members = &api.Vitals{}, make([]*api.Vitals, len(samples))
	current := mostCurrent(samples)
	var reads, writes latency.Histogram
	for m, s := range samples {
		if s == nil {
			cluster.Unreported++
			continue
		}
		v := vitalsOf(s, current)
		members[m] = v
		cluster.Reads += v.Reads
		cluster.Errors += v.Errors
		reads.AddPairs(s.ReadHistogram)
		writes.AddPairs(s.WriteHistogram)
		if v.LagEvents != nil && (cluster.LagEvents == nil || *v.LagEvents > *cluster.LagEvents) {
			cluster.LagEvents = v.LagEvents
		}
	}
	switch {
	case current != nil && current.FromIndex == current.ToIndex && 2*cluster.Unreported > len(samples):
		return nil, members // A minority that applies nothing may be cut off from a majority that writes.
	case current != nil:
		cluster.Writes = current.Writes
	case cluster.Unreported > 0: // Only the members without a sample could have counted the writes.
		return nil, members
	}
	cluster.ReadLatency, cluster.WriteLatency = reads.Summary(), writes.Summary()
	return cluster, members
}

// mostCurrent returns the sample of the member that was furthest ahead at both ends of the second, or nil if no replica was open
// throughout. A member that catches up applies more writes than the cluster accepted, and one that is cut off applies fewer.
func mostCurrent(samples []*api.Sample) (best *api.Sample) {
	for _, s := range samples {
		if s != nil && s.FromIndex != 0 && s.ToIndex != 0 && (best == nil || s.FromIndex+s.ToIndex > best.FromIndex+best.ToIndex) {
			best = s
		}
	}
	return best
}

// vitalsOf completes the vitals of a sample. A member that is cut off cannot measure its lag, so it is compared with current.
func vitalsOf(s, current *api.Sample) *api.Vitals {
	v := s.Vitals
	var reads, writes latency.Histogram
	reads.AddPairs(s.ReadHistogram)
	writes.AddPairs(s.WriteHistogram)
	v.ReadLatency, v.WriteLatency = reads.Summary(), writes.Summary()
	if v.LagEvents == nil && s.ToIndex != 0 && current != nil && current.LagEvents != nil {
		last := current.ToIndex + *current.LagEvents
		v.LagEvents = new(last - min(last, s.ToIndex))
	}
	return &v
}
