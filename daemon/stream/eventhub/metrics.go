package eventhub

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/base/metric"
)

type metrics struct {
	entries  prometheus.Gauge
	bytes    prometheus.Histogram
	encode   prometheus.Histogram
	restarts *prometheus.CounterVec // {cause}
}

func newMetrics(reg prometheus.Registerer, h *Hub) *metrics {
	set := metric.Set{Registerer: reg}
	m := &metrics{
		entries: set.Gauge("tidal_events_snapshot_entries", "Clusters in the newest generation that this member serves."),
		bytes: set.Histogram("tidal_events_response_bytes", "Size of event hub responses.",
			prometheus.ExponentialBuckets(256, 8, 7)), // 256 B to 64 MiB
		encode: set.Histogram("tidal_events_encode_seconds", "Time taken to encode an event hub response.",
			prometheus.ExponentialBuckets(1e-5, 4, 9)), // 10 µs to 0.7 s
		restarts: set.Counters("tidal_events_client_restarts_total",
			"Event hub clients that had to reload all events, by cause: the epoch changed, or their generation is no longer stored.", "cause"),
	}
	set.Register(&fleet{h, prometheus.NewDesc("tidal_events_clusters",
		"Clusters in the fleet, by health. Only the leader exports this metric.", []string{"health"}, nil)})
	return m
}

// Served notes a response.
func (h *Hub) Served(bytes int, took time.Duration) {
	h.metrics.bytes.Observe(float64(bytes))
	h.metrics.encode.Observe(took.Seconds())
}

// fleet exports what the leader counts each second. A scrape must not read the state, because it matters most when the disk hangs.
type fleet struct {
	hub  *Hub
	desc *prometheus.Desc
}

func (f *fleet) Describe(to chan<- *prometheus.Desc) { to <- f.desc }

func (f *fleet) Collect(to chan<- prometheus.Metric) {
	if f.hub.opts.Term() == 0 {
		return
	}
	for _, x := range healths {
		to <- prometheus.MustNewConstMetric(f.desc, prometheus.GaugeValue, float64(f.hub.counts[x.health].Load()), x.name)
	}
}

// countFleet counts the clusters by their health. If the state cannot be read, the last counts remain.
func (h *Hub) countFleet() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, err := h.refresh(); err != nil {
		return
	}

	var counts [len(h.counts)]int64
	for _, r := range h.mu.window.rows {
		if !r.removed {
			counts[r.health]++
		}
	}
	for health, count := range counts {
		h.counts[health].Store(count)
	}
}
