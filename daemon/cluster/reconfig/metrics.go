package reconfig

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/base/metric"
)

type metrics struct {
	giveups        prometheus.Counter
	refusedRosters prometheus.Counter
	pending        *prometheus.GaugeVec // by member
}

func newMetrics(reg prometheus.Registerer, waiting func() int) *metrics {
	set := metric.Set{Registerer: reg}
	m := &metrics{
		giveups: set.Counter("tidal_membership_removal_giveups_total", "Removed members that did not confirm their removal in time."),
		refusedRosters: set.Counter("tidal_membership_refused_rosters_total",
			"Committed rosters that did not follow the previous one and were rejected."),
		pending: set.Gauges("tidal_membership_promotion_pending_entries",
			"Entries by which a learner trails this leader, until it is promoted.", "member"),
	}
	set.GaugeFunc("tidal_membership_waiting_verbs", "Membership changes that are queued on this leader.", func() float64 { return float64(waiting()) })
	return m
}
