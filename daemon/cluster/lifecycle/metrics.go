package lifecycle

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/base/metric"
)

// label is the value of the metrics label `group`. There is only one replicated log, but the label must stay.
const label = "0"

// Metrics are the metrics of a replica and its data. They are kept when a Maintainer is replaced.
type Metrics struct {
	installs       prometheus.Counter
	reseedRequired prometheus.Gauge
	reseedRefused  prometheus.Gauge
	reseedsInARow  prometheus.Gauge
	quarantined    *prometheus.GaugeVec // by cause
	divergence     prometheus.Gauge
	scrubs         *prometheus.CounterVec
	scrubbed       prometheus.Counter
}

// NewMetrics registers the metrics; nil: they are kept, not exported.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	set := metric.Set{Registerer: reg}
	ofGroup := metric.Set{Registerer: reg, Labels: prometheus.Labels{"group": label}}
	m := &Metrics{
		installs:       set.Counter("tidal_member_installs_total", "Snapshots that replaced a replica's data."),
		reseedRequired: ofGroup.Gauge("tidal_replica_reseed_required", "1 while a reseed of the replica is pending."),
		reseedRefused: ofGroup.Gauge("tidal_replica_reseed_refused",
			"1 while a reseed is waiting for the leader's permission or for an operator."),
		reseedsInARow: ofGroup.Gauge("tidal_replica_reseeds_in_a_row",
			"Times that the replica was reseeded since its last successful state check."),
		quarantined: ofGroup.Gauges("tidal_replica_quarantined", "1 while a replica is quarantined with this cause.", "cause"),
		divergence: ofGroup.Gauge("tidal_replica_divergence_unresolved",
			"1 while the voters have different states, and none has a majority."),
		scrubs:   set.Counters("tidal_replica_scrubs_total", "Completed scrubs (full integrity checks) of a replica's state.", "result"),
		scrubbed: set.Counter("tidal_replica_scrubbed_bytes_total", "Bytes of state read by scrubs."),
	}
	// The series exist from the start, so that a query can tell a sound replica from one that is not scraped.
	for _, c := range Causes() {
		m.quarantined.WithLabelValues(string(c))
	}
	for _, result := range []string{"sound", "rot", "ended"} {
		m.scrubs.WithLabelValues(result)
	}
	return m
}
