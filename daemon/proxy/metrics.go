package proxy

import (
	"errors"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
)

// The outcomes of a forwarded request.
const (
	forwardAnswered  = "answered"
	forwardNotLeader = "not_leader"
	forwardUnreached = "unreached"
	forwardLost      = "lost"
)

// metrics have the names of package httpd, which kept them first.
type metrics struct {
	forwards *prometheus.CounterVec // {outcome}
	gathered prometheus.Histogram
}

func newMetrics(reg prometheus.Registerer, gathering func() float64) *metrics {
	m := &metrics{
		forwards: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "tidal_httpd_forwards_total",
			Help: "Requests forwarded to the leader, by outcome.",
		}, []string{"outcome"}),
		gathered: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "tidal_httpd_gathered_writes",
			Help:    "Writes handed over to the leader in one request.",
			Buckets: prometheus.ExponentialBuckets(1, 4, 7), // 1 to 4,096
		}),
	}
	for _, outcome := range []string{forwardAnswered, forwardNotLeader, forwardUnreached, forwardLost} {
		m.forwards.WithLabelValues(outcome)
	}
	if reg != nil {
		reg.MustRegister(m.forwards, m.gathered, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "tidal_httpd_gathering_writes",
			Help: "Writes that wait for the next request to the leader.",
		}, gathering))
	}
	return m
}

// forwarded counts a request; a is nil for gathered writes that the leader took.
func (m *metrics) forwarded(a *Response, err error) {
	outcome := forwardAnswered
	if _, unreached := errors.AsType[*UnreachedError](err); unreached {
		outcome = forwardUnreached
	} else if err != nil {
		outcome = forwardLost
	} else if a != nil && a.Status == http.StatusMisdirectedRequest {
		outcome = forwardNotLeader
	}
	m.forwards.WithLabelValues(outcome).Inc()
}
