package wal

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/base/metric"
)

type metrics struct {
	appended  prometheus.Counter
	fsync     prometheus.Histogram
	rotations *prometheus.CounterVec
	torn      prometheus.Counter
	segments  prometheus.Gauge

	set *metric.Set // exported while the log is open
}

func newMetrics(group ident.GroupID) *metrics {
	set := &metric.Set{Labels: prometheus.Labels{"group": group.String()}}
	return &metrics{
		set:      set,
		appended: set.Counter("tidal_wal_appended_bytes_total", "Bytes of frames made durable."),
		fsync: set.Histogram("tidal_wal_fsync_seconds", "Latency of write-ahead log fsyncs.",
			prometheus.ExponentialBuckets(1e-4, 2, 16)), // 0.1 ms to 3.3 s
		rotations: set.Counters("tidal_wal_rotations_total",
			"Log segments started, by whether the file was preallocated (spare) or not (fresh).", "file"),
		torn:     set.Counter("tidal_wal_torn_tails_total", "Times that a torn write was found and discarded when the log was opened."),
		segments: set.Gauge("tidal_wal_segments", "Number of log segment files."),
	}
}
