package journal

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/base/metric"
)

type metrics struct {
	events    *prometheus.CounterVec // {kind}
	followers prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer) *metrics {
	set := metric.Set{Registerer: reg}
	return &metrics{
		events:    set.Counters("tidal_journal_events_total", "Events that this member recorded, by kind.", "kind"),
		followers: set.Gauge("tidal_journal_followers", "Clients that are currently following the event stream."),
	}
}
