package round

import "github.com/prometheus/client_golang/prometheus"

var (
	stateDesc = prometheus.NewDesc("tidal_feed_state",
		"1 for the current cluster-wide state of a named change feed.", []string{"feed", "state"}, nil)
	expiringDesc = prometheus.NewDesc("tidal_feed_expiring",
		"1 if a change feed has used 80% of its log retention, or has expired on some members.", []string{"feed"}, nil)
	checkpointDesc = prometheus.NewDesc("tidal_feed_checkpoint_lag_seconds",
		"Age of the oldest change that the consumer has not checkpointed, as of the last complete round of reports.", []string{"feed"}, nil)
	resolvedDesc = prometheus.NewDesc("tidal_feed_resolved_lag_seconds",
		"Age of the oldest write that the feed's slowest stream has not yet passed, from the same round as the checkpoint lag.", []string{"feed"}, nil)
	lagAtDesc = prometheus.NewDesc("tidal_feed_lag_timestamp_seconds",
		"Time of the last round in which every member reported on the change feeds.", nil, nil)
)

// Describe implements prometheus.Collector.
func (*Monitor) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{stateDesc, expiringDesc, checkpointDesc, resolvedDesc, lagAtDesc} {
		to <- d
	}
}

// Collect implements prometheus.Collector. All values in a scrape come from the same round.
func (m *Monitor) Collect(to chan<- prometheus.Metric) {
	r := m.Published()
	if r == nil {
		return
	}
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		// An invalid label value must not fail the whole scrape.
		if metric, err := prometheus.NewConstMetric(d, prometheus.GaugeValue, value, labels...); err == nil {
			to <- metric
		}
	}
	if r.LagAt != nil {
		gauge(lagAtDesc, seconds(r.LagAt.UnixMilli()))
	}
	for _, f := range r.Feeds {
		gauge(stateDesc, 1, f.Name, f.State)
		expiring := 0.0
		if f.Expiring != "" {
			expiring = 1
		}
		gauge(expiringDesc, expiring, f.Name)
		if f.Lag != nil {
			gauge(checkpointDesc, seconds(f.Lag.CheckpointMS), f.Name)
			gauge(resolvedDesc, seconds(f.Lag.ResolvedMS), f.Name)
		}
	}
}
