package httpd

import (
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/tidaldb/tidal/daemon/transport/accept"
)

type metrics struct {
	seconds  *prometheus.HistogramVec // {route}
	requests *prometheus.CounterVec   // {route, status}
	panics   prometheus.Counter

	connections accept.Metrics

	lines, refusedLines prometheus.Counter

	feedStreams prometheus.Gauge
	feedChanges prometheus.Counter
}

func newMetrics(reg prometheus.Registerer) *metrics {
	m := &metrics{
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "tidal_httpd_request_seconds",
			Help:    "Request latency by route, from receiving the headers to the end of the response. A route appears after its first request.",
			Buckets: prometheus.ExponentialBuckets(1e-4, 2, 16), // 0.1 ms to 3.3 s
		}, []string{"route"}),
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "tidal_httpd_requests_total",
			Help: "Completed requests by route and HTTP status. Requests for unknown routes are counted under the route none.",
		}, []string{"route", "status"}),
		lines: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "tidal_httpd_ingest_lines_total",
			Help: "Ingest stream lines that this member accepted or rejected.",
		}),
		refusedLines: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "tidal_httpd_ingest_refused_lines_total",
			Help: "Ingest stream lines that this member rejected.",
		}),
		panics: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "tidal_httpd_panics_total",
			Help: "Panics in request handlers. Each one is a bug.",
		}),
	}
	m.connections.Open = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "tidal_httpd_connections",
		Help: "Open client connections.",
	})
	m.connections.Refused = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "tidal_httpd_connections_refused_total",
		Help: "Client connections rejected because the connection limit was reached.",
	})
	m.connections.Evicted = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "tidal_httpd_connections_evicted_total",
		Help: "Idle connections closed to make room for a new one.",
	})
	m.feedStreams = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "tidal_feed_streams",
		Help: "Open change feed streams on this member.",
	})
	m.feedChanges = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "tidal_feed_changes_total",
		Help: "Changes sent to change feed clients.",
	})
	if reg != nil {
		reg.MustRegister(m.feedStreams, m.feedChanges)
		reg.MustRegister(m.connections.Open, m.connections.Refused, m.connections.Evicted)
		reg.MustRegister(m.seconds, m.requests, m.lines, m.refusedLines, m.panics)
	}
	return m
}

// routeMetrics are those of one route; a known path with a wrong method shares its path's.
type routeMetrics struct {
	// seconds creates the histogram at the first request. It has 19 series, and a member never serves most routes.
	seconds  func() prometheus.Observer
	requests *prometheus.CounterVec // {status}
}

func (m *metrics) route(name string) routeMetrics {
	return routeMetrics{
		seconds:  sync.OnceValue(func() prometheus.Observer { return m.seconds.WithLabelValues(name) }),
		requests: m.requests.MustCurryWith(prometheus.Labels{"route": name}),
	}
}

func (m routeMetrics) observe(status int, took time.Duration) {
	m.seconds().Observe(took.Seconds())
	m.requests.WithLabelValues(strconv.Itoa(status)).Inc()
}

// MetricsHandler serves everything in g in Prometheus' text format. It is meant for a separate address.
func MetricsHandler(g prometheus.Gatherer) http.Handler {
	return promhttp.HandlerFor(g, promhttp.HandlerOpts{})
}
