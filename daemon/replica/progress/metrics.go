package progress

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/metric"
)

// export registers the progress of this member, by stage.
func (m *Monitor) export() {
	levels := map[string]float64{api.ConditionSlow: 1, api.ConditionStuck: 2}
	own := func() api.MemberProgress { return m.Judged().Own() }

	whole := metric.Set{Registerer: m.opts.Metrics}
	whole.GaugeFunc("tidal_member_relapses", "Recent crashes, stalls and failures of links, while they are so many that this member is not trusted.",
		func() float64 { return float64(own().Relapses) })
	whole.GaugeFunc("tidal_member_links_blamed", "1 if this member is to blame for links that are down, slow or refuse new connections.",
		func() float64 { return metric.Truth(m.Judged().Blamed()) })
	whole.GaugeFunc("tidal_member_connections_full", "1 while all connections for clients are in use, so that new clients are refused.",
		func() float64 { return metric.Truth(own().Full) })

	for _, stage := range api.Stages() {
		set := metric.Set{Registerer: m.opts.Metrics, Labels: prometheus.Labels{"stage": stage}}
		set.GaugeFunc("tidal_member_progress_condition", "1 if this member is slow at the stage, 2 if it is stuck there, and otherwise 0.", func() float64 {
			if p := own(); p.Stage == stage {
				return levels[p.Condition]
			}
			return 0
		})
		set.GaugeFunc("tidal_member_progress_usual_seconds", "The time that the stage took in three of the last ten seconds, at least.",
			func() float64 { return own().Of(stage).UsualMS / 1000 })
		set.GaugeFunc("tidal_member_progress_waiting_seconds", "How long unfinished work has waited at the stage.",
			func() float64 { return own().Of(stage).WaitingMS / 1000 })
	}
}
