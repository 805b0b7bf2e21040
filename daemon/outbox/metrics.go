package outbox

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/metric"
)

// metrics are the metrics of an outbox, registered while it is open.
type metrics struct {
	taken, merged, delivered, full prometheus.Counter
	sync                           prometheus.Histogram

	unregister func()
}

func newMetrics(reg prometheus.Registerer, b *Box) *metrics {
	set := &metric.Set{Registerer: reg}
	set.GaugeFunc("tidal_outbox_pending", "Outbox operations that have not been delivered to the log yet.", func() float64 { return float64(b.Status().Pending) })
	set.GaugeFunc("tidal_outbox_bytes", "Memory used by the operations in the outbox.", func() float64 { return float64(b.Status().Bytes) })
	set.GaugeFunc("tidal_outbox_forked", "Operation chains that have forked and cannot be delivered.", func() float64 { return float64(len(b.Status().Forked)) })
	set.GaugeFunc("tidal_outbox_failed", "1 if the outbox rejects writes because of a disk failure.", func() float64 { return metric.Truth(b.Status().Failed != nil) })
	return &metrics{
		taken:     set.Counter("tidal_outbox_taken_total", "Writes that this member accepted without the leader (ack=local)."),
		merged:    set.Counter("tidal_outbox_merged_total", "Operations received from other members in outbox exchanges."),
		delivered: set.Counter("tidal_outbox_delivered_total", "Operations removed from the outbox after they reached the log."),
		full:      set.Counter("tidal_outbox_full_total", "Writes and exchanges rejected because the outbox was full."),
		sync: set.Histogram("tidal_outbox_sync_seconds", "Time to make queued operations durable.",
			prometheus.ExponentialBuckets(1e-4, 2, 16)), // 0.1 ms to 3.3 s
		unregister: set.Unregister,
	}
}
