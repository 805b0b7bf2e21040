package outbox

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/base/metric"
)

// metrics are the metrics of an outbox, registered while it is open.
type metrics struct {
	taken, merged, delivered, rejected, full prometheus.Counter
	sync                                     prometheus.Histogram

	unregister func()
}

func newMetrics(reg prometheus.Registerer, b *Box) *metrics {
	set := &metric.Set{Registerer: reg}
	set.GaugeFunc("tidal_outbox_pending", "Outbox operations that have not been delivered to the log yet.", func() float64 { return float64(b.Status().Pending) })
	set.GaugeFunc("tidal_outbox_oldest_seconds", "Age of the oldest operation in the outbox, or 0 if it is empty.", b.oldestAge)
	set.GaugeFunc("tidal_outbox_bytes", "Memory used by the operations in the outbox.", func() float64 { return float64(b.Status().Bytes) })
	set.GaugeFunc("tidal_outbox_forked", "Operation chains that have forked and cannot be delivered.", func() float64 { return float64(len(b.Status().Forked)) })
	set.GaugeFunc("tidal_outbox_failed", "1 if the outbox rejects writes because of a disk failure.", func() float64 { return metric.Truth(b.Status().Failed != nil) })
	return &metrics{
		taken:     set.Counter("tidal_outbox_taken_total", "Writes that this member accepted without the leader (ack=local)."),
		merged:    set.Counter("tidal_outbox_merged_total", "Operations received from other members in outbox exchanges."),
		delivered: set.Counter("tidal_outbox_delivered_total", "Operations removed from the outbox after the log applied them."),
		rejected:  set.Counter("tidal_outbox_rejected_total", "Acknowledged operations that the log rejected in whole or in part, for example because their collection had been deleted."),
		full:      set.Counter("tidal_outbox_full_total", "Writes and exchanges rejected because the outbox was full."),
		sync: set.Histogram("tidal_outbox_sync_seconds", "Time to make queued operations durable.",
			prometheus.ExponentialBuckets(1e-4, 2, 16)), // 0.1 ms to 3.3 s
		unregister: set.Unregister,
	}
}

// oldestAge returns how many seconds the oldest operation has been waiting, or 0 if there is none.
func (b *Box) oldestAge() float64 {
	oldest := b.Status().Oldest
	if oldest == 0 {
		return 0
	}
	return max(b.opts.Now().Sub(time.UnixMilli(oldest.Millis())).Seconds(), 0)
}
