package upkeep

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/metric"
)

// ExportRequests registers the request counts that Run maintains. Because they are the counts in the member's status,
// the alerts and `tidalctl doctor` cannot disagree about which requests have failed.
func (m *Monitor) ExportRequests(to prometheus.Registerer) {
	set := metric.Set{Registerer: to}
	set.Register(&requestCollector{
		monitor: m,
		all: prometheus.NewDesc("tidal_member_recent_requests",
			"Client reads and writes that succeeded or failed in each of the last five minutes; minutes_ago is 0 to 4. Invalid requests are not counted.",
			[]string{"minutes_ago"}, nil),
		failed: prometheus.NewDesc("tidal_member_recent_failed_requests",
			"Client reads and writes that returned HTTP 429 or a 5xx status in each of the last five minutes.",
			[]string{"minutes_ago"}, nil),
	})
}

// requestCollector takes all counts of a scrape from one report, so that their ratios are consistent.
type requestCollector struct {
	monitor     *Monitor
	all, failed *prometheus.Desc
}

// Describe implements prometheus.Collector.
func (c *requestCollector) Describe(to chan<- *prometheus.Desc) {
	to <- c.all
	to <- c.failed
}

// Collect implements prometheus.Collector.
func (c *requestCollector) Collect(to chan<- prometheus.Metric) {
	// These series exist before the first count.
	var minutes [api.VitalsSeconds / 60]api.RequestCount
	copy(minutes[:], c.monitor.Report().Minutes)
	for i, count := range minutes {
		ago := strconv.Itoa(i)
		to <- prometheus.MustNewConstMetric(c.all, prometheus.GaugeValue, float64(count.Requests), ago)
		to <- prometheus.MustNewConstMetric(c.failed, prometheus.GaugeValue, float64(count.Failed), ago)
	}
}
