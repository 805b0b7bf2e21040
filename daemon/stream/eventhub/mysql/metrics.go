package mysql

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/base/metric"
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
	set.GaugeFunc("tidal_events_poll_interval_seconds", "Value of the events.poll_interval setting.", poll.Seconds)
	return &metrics{
		scan: set.Histogram("tidal_events_full_scan_duration_seconds", "Duration of a full scan, which compares all clusters in MySQL with the event hub.",
			prometheus.ExponentialBuckets(0.01, 4, 8)), // 10 ms to 164 s
		rows:  set.Gauge("tidal_events_full_scan_returned_rows", "Rows that MySQL returned in the last full scan. It may have examined more."),
		pages: set.Gauge("tidal_events_full_scan_pages", "Pages read in the last full scan."),
		late: set.Counters("tidal_events_late_total",
			"MySQL events that became visible after events with higher ids, by how they were found: poll or scan.", "found_by"),
		polled: set.Gauge("tidal_events_poll_timestamp_seconds",
			"Unix time at which this member last polled MySQL for new events. Only the leader polls."),
	}
}
