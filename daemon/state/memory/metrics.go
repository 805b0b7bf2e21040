package memory

import "github.com/prometheus/client_golang/prometheus"

// labels holds the "cache" label value for each Kind.
var labels = [Kinds]string{"signals", "codes", "samples", "records", "postings", "columns"}

// Describe implements prometheus.Collector.
func (b *Budget) Describe(to chan<- *prometheus.Desc) { prometheus.DescribeByCollect(b, to) }

// Collect implements prometheus.Collector.
func (b *Budget) Collect(to chan<- prometheus.Metric) {
	const gauge, counter = prometheus.GaugeValue, prometheus.CounterValue
	send := func(name string, of prometheus.Labels, typ prometheus.ValueType, value int64, help string) {
		to <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, nil, of), typ, float64(value))
	}
	usage := b.Usage()
	for kind, u := range usage {
		cache := prometheus.Labels{"cache": labels[kind]}
		send("tidal_query_cache_bytes", cache, gauge, u.Bytes,
			"Memory used by a read cache, across the replicated state and all shard replicas. state.columns limits the total for all caches.")
		send("tidal_query_cache_evictions_total", cache, counter, u.Evictions,
			"Entries evicted from a read cache to stay within state.columns.")
	}
	columns, signals := usage[Columns], usage[Signals]
	send("tidal_query_columns_bytes", nil, gauge, columns.Bytes+signals.Bytes+usage[Records].Bytes,
		"Memory used by columns and recently read items, across the replicated state and all shard replicas.")
	send("tidal_query_columns_builds_total", nil, counter, signals.Builds,
		"Times that the signals of a whole collection were read into memory. If it keeps rising, state.columns is too small.")
	send("tidal_query_columns_evictions_total", nil, counter, columns.Evictions+signals.Evictions,
		"Column blocks and per-collection signal data evicted to stay within state.columns.")
}
