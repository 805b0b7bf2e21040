package progress

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/metric"
)

// export registers this member's health metrics.
func (m *Monitor) export() {
	levels := map[string]float64{api.ConditionSlow: 1, api.ConditionStuck: 2}
	own := func() api.MemberProgress { return m.Judged().Own() }

	whole := metric.Set{Registerer: m.opts.Metrics}
	whole.GaugeFunc("tidal_member_relapses", "Recent crashes, stalls and link failures, reported while this member is considered to be flapping.",
		func() float64 { return float64(own().Relapses) })
	whole.GaugeFunc("tidal_member_links_blamed", "1 if this member is the likely cause of links that are down, slow or refusing new connections.",
		func() float64 { return metric.Truth(m.Judged().Blamed()) })
	whole.GaugeFunc("tidal_member_connections_full", "1 while the client connection limit is reached and new clients are rejected.",
		func() float64 { return metric.Truth(own().Full) })
	whole.Register(stuckFollowers{m})

	for _, stage := range api.Stages() {
		set := metric.Set{Registerer: m.opts.Metrics, Labels: prometheus.Labels{"stage": stage}}
		set.GaugeFunc("tidal_member_progress_condition", "1 if this member is slow at the stage, 2 if it is stuck there, and otherwise 0.", func() float64 {
			if p := own(); p.Stage == stage {
				return levels[p.Condition]
			}
			return 0
		})
		set.GaugeFunc("tidal_member_progress_usual_seconds", "Typical latency of the stage: the value reached in at least three of the last ten seconds.",
			func() float64 { return own().Of(stage).UsualMS / 1000 })
		set.GaugeFunc("tidal_member_progress_waiting_seconds", "How long unfinished work has waited at the stage.",
			func() float64 { return own().Of(stage).WaitingMS / 1000 })
	}
}

var stuckFollowerDesc = prometheus.NewDesc("tidal_peer_replication_stuck",
	"1 for each follower that responds, but is stuck because entries reach it too late. Reported by the leader.", []string{"peer"}, nil)

// stuckFollowers exports Judgement.StuckFollowers, with a 0 for each other voter.
type stuckFollowers struct{ monitor *Monitor }

// Describe implements prometheus.Collector.
func (stuckFollowers) Describe(to chan<- *prometheus.Desc) { to <- stuckFollowerDesc }

// Collect implements prometheus.Collector.
func (c stuckFollowers) Collect(to chan<- prometheus.Metric) {
	judged := c.monitor.Judged()
	stuck := judged.StuckFollowers()
	for _, id := range judged.order {
		// Each follower of a cluster with hundreds of non-voters would otherwise export hundreds of series.
		isStuck := slices.Contains(stuck, id)
		if id != judged.self && (judged.members[id].Voter || isStuck) {
			to <- prometheus.MustNewConstMetric(stuckFollowerDesc, prometheus.GaugeValue, metric.Truth(isStuck), id.String())
		}
	}
}
