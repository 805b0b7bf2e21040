package state

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/base/metric"
)

type metrics struct {
	committed prometheus.Counter
	flush     prometheus.Histogram

	unregister func() // so that the next store that is opened can register its own
}

// newMetrics registers the metrics of s.
func newMetrics(reg prometheus.Registerer, s *Store) (*metrics, error) {
	set := &metric.Set{}
	set.GaugeFunc("tidal_state_flushed_index", "Applied index that is durable in the store.", func() float64 { return float64(s.FlushedIndex()) })
	set.GaugeFunc("tidal_state_failed", "1 if the store failed closed.", func() float64 { return metric.Truth(s.fuse.error() != nil) })
	m := &metrics{
		committed: set.Counter("tidal_state_committed_bytes_total", "Bytes of batches committed to the store."),
		flush: set.Histogram("tidal_state_flush_seconds", "Time taken to flush a set of memtables to disk.",
			prometheus.ExponentialBuckets(1e-3, 2, 14)), // 1 ms to 8 s
		unregister: set.Unregister,
	}
	if err := set.Export(reg); err != nil {
		return nil, fmt.Errorf("register metrics of state: %w", err)
	}
	return m, nil
}
