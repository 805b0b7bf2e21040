package mysql

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/metric"
)

type metrics struct {
	scan   prometheus.Histogram
	rows   prometheus.Gauge
	pages  prometheus.Gauge
	late   *prometheus.CounterVec // {found_by}
	polled prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer, poll time.Duration) *metrics {
	set := metric.Set{Registerer: reg}
	set.GaugeFunc("tidal_events_poll_interval_seconds", "The setting events.poll_interval.", poll.Seconds)
	return &metrics{
		scan: set.Histogram("tidal_events_full_scan_duration_seconds", "Time to compare all clusters in MySQL with the event hub.",
			prometheus.ExponentialBuckets(0.01, 4, 8)), // 10 ms to 164 s
		rows:  set.Gauge("tidal_events_full_scan_returned_rows", "Rows that MySQL returned for the last comparison; it may have read more."),
		pages: set.Gauge("tidal_events_full_scan_pages", "Pages of the last comparison."),
		late: set.Counters("tidal_events_late_total",
			"Events in MySQL that became visible after events with higher ids, by what found them: poll or scan.", "found_by"),
		polled: set.Gauge("tidal_events_poll_timestamp_seconds",
			"Unix time at which this member last read new events from MySQL. Only the leader does."),
	}
}
