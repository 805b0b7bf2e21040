package scenes

import (
	"math"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// measure adds vitals to each sample that cover the time since the previous one and are consistent with its
// status.
func measure(samples []viewmodel.Sample) {
	for look := range samples {
		if st := samples[look].Status; st != nil {
			samples[look].Vitals = Vitals(st, look, int(step/time.Second))
		}
	}
}

// Vitals generates the given number of seconds of vitals, ending at sample number look, for a cluster that
// stayed in state st.
func Vitals(st *api.Status, look, seconds int) *api.VitalsSeries {
	out := &api.VitalsSeries{End: st.At, Members: make([]api.MemberVitals, len(st.Regions))}
	for ago := seconds - 1; ago >= 0; ago-- {
		x := float64(5*look - ago)
		wave := func(period, phase float64) float64 { return math.Sin(x/period + phase) }
		spike := math.Pow(max(0, wave(9, 2)), 12)
		then := max(1, look-ago/5)
		cluster := &api.Vitals{
			Writes: (written(then) - written(then-1) + 2) / 5, LagEvents: new(uint64(0)),
			WriteLatency: &api.Latency{P50MS: 6 + wave(25, 0), P99MS: 14 + 3*wave(25, 0) + 2*wave(2, 0) + 9*spike},
			ReadLatency:  &api.Latency{P50MS: 1.1 + 0.2*wave(31, 1), P99MS: 3.4 + wave(31, 1) + 0.5*wave(3, 1)},
		}
		if st.Leader == nil {
			cluster.Writes, cluster.WriteLatency, cluster.Errors = 0, nil, uint64(180+40*wave(3, 0))
		}
		for i, r := range st.Regions {
			var v *api.Vitals
			if n := float64(i); r.Reachable {
				v = &api.Vitals{
					Writes: cluster.Writes, Reads: uint64(900 + 260*wave(31, 1) + 90*wave(4, n)),
					CPUPercent: new(46 - 4*min(n, 5) + 18*wave(25, n/3) + 9*wave(3, n)), MemoryBytes: new(uint64(612+17*n+20*wave(40, n)) << 20),
				}
				cluster.Reads += v.Reads
				if r.AppliedIndex != nil {
					v.LagEvents, cluster.LagEvents = r.LagEvents, new(max(*cluster.LagEvents, *r.LagEvents))
				}
			} else {
				cluster.Unreported++
			}
			out.Members[i].Name, out.Members[i].Series = r.Name, append(out.Members[i].Series, v)
		}
		out.Cluster = append(out.Cluster, cluster)
	}
	return out
}
