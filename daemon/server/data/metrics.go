package data

import (
	"errors"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/metric"
	"github.com/tidaldb/tidal/daemon/state/budget"
)

// metrics holds the search and shard read metrics.
type metrics struct {
	complete, degraded, busy, refused, failed prometheus.Counter // searches
	searchSeconds                             prometheus.Histogram

	shardsRead, shardsMissing, shardRetries prometheus.Counter
	shardSeconds                            prometheus.Histogram
}

func newMetrics(reg prometheus.Registerer, pool *budget.Pool) *metrics {
	set := metric.Set{Registerer: reg}
	set.GaugeFunc("tidal_data_searches_running", "Searches, feeds and lists running on this member, at most one per CPU core.",
		func() float64 { return float64(pool.Usage().Running) })
	set.GaugeFunc("tidal_data_searches_waiting", "Searches, feeds and lists waiting for a CPU core on this member.",
		func() float64 { return float64(pool.Usage().Waiting) })
	set.GaugeFunc("tidal_data_response_bytes", "Memory used by read responses that this member is building or sending.",
		func() float64 { return float64(pool.Usage().Bytes) })
	buckets := prometheus.ExponentialBuckets(5e-4, 2, 14) // 0.5 ms to 4.1 s
	searches := set.Counters("tidal_data_searches_total",
		"Searches by outcome: complete, degraded (a shard is missing or behind, or part of the index is missing), busy (no core became free in time), refused (the request is invalid) or failed.",
		"outcome")
	shardReads := set.Counters("tidal_shard_reads_total",
		"Shard reads made for requests to this member, by outcome: ok, or missing if no replica responded in time.", "outcome")
	return &metrics{
		complete:      searches.WithLabelValues("complete"),
		degraded:      searches.WithLabelValues("degraded"),
		busy:          searches.WithLabelValues("busy"),
		refused:       searches.WithLabelValues("refused"),
		failed:        searches.WithLabelValues("failed"),
		searchSeconds: set.Histogram("tidal_data_search_seconds", "Latency of searches that returned a result.", buckets),
		shardsRead:    shardReads.WithLabelValues("ok"),
		shardsMissing: shardReads.WithLabelValues("missing"),
		shardRetries:  set.Counter("tidal_shard_read_retries_total", "Shard reads that were sent to another replica because one failed, was slow or was behind."),
		shardSeconds:  set.Histogram("tidal_shard_read_seconds", "Latency of one round of shard reads. A feed or a search takes one or more rounds.", buckets),
	}
}

func (m *metrics) searched(degraded bool, err error, took time.Duration) {
	if err == nil {
		m.searchSeconds.Observe(took.Seconds())
	}
	switch _, busy := errors.AsType[*budget.BusyError](err); {
	case err == nil && degraded:
		m.degraded.Inc()
	case err == nil:
		m.complete.Inc()
	case busy:
		m.busy.Inc()
	case api.ProblemOf(err).Status < http.StatusInternalServerError:
		m.refused.Inc()
	default:
		m.failed.Inc()
	}
}

// gathered records a round of shard reads, given how many shards were queried and how many responded.
func (m *metrics) gathered(wanted, got int, took time.Duration) {
	m.shardsRead.Add(float64(got))
	m.shardsMissing.Add(float64(wanted - got))
	m.shardSeconds.Observe(took.Seconds())
}
