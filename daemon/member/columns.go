package member

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/state"
)

// columnMetrics exports the state.Usage of all stores of a member. Its counters outlive the stores.
type columnMetrics struct {
	stores            func() []*state.Store
	bytes             prometheus.Gauge
	builds, evictions prometheus.Counter
}

func newColumnMetrics(stores func() []*state.Store) *columnMetrics {
	return &columnMetrics{
		stores: stores,
		bytes: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "tidal_query_columns_bytes",
			Help: "Memory of the columns and of the items that were read last, in the replicated state and all copies of shards.",
		}),
		builds: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "tidal_query_columns_builds_total",
			Help: "Columns that were built by reading a whole collection. If it keeps rising, state.columns is too small.",
		}),
		evictions: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "tidal_query_columns_evictions_total",
			Help: "Columns that were dropped to stay within state.columns.",
		}),
	}
}

// Describe implements prometheus.Collector.
func (c *columnMetrics) Describe(to chan<- *prometheus.Desc) {
	c.bytes.Describe(to)
	c.builds.Describe(to)
	c.evictions.Describe(to)
}

// Collect implements prometheus.Collector.
func (c *columnMetrics) Collect(to chan<- prometheus.Metric) {
	var bytes int64
	for _, store := range c.stores() {
		u := store.TakeUsage()
		bytes += u.Bytes
		c.builds.Add(float64(u.Builds))
		c.evictions.Add(float64(u.Evictions))
	}
	c.bytes.Set(float64(bytes))
	c.bytes.Collect(to)
	c.builds.Collect(to)
	c.evictions.Collect(to)
}

// stores returns the stores that work: that of the replicated state, and the copies of shards.
func (m *Member) stores() []*state.Store {
	all := m.copies.Stores()
	if o := m.sound(); o != nil {
		all = append(all, o.Store)
	}
	return all
}
