package proxy

import (
	"errors"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/base/metric"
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
	set := metric.Set{Registerer: reg}
	m := &metrics{
		forwards: set.Counters("tidal_httpd_forwards_total", "Requests forwarded to the leader, by outcome.", "outcome"),
		gathered: set.Histogram("tidal_httpd_gathered_writes", "Writes per batch forwarded to the leader.",
			prometheus.ExponentialBuckets(1, 4, 7)), // 1 to 4,096
	}
	for _, outcome := range []string{forwardAnswered, forwardNotLeader, forwardUnreached, forwardLost} {
		m.forwards.WithLabelValues(outcome)
	}
	set.GaugeFunc("tidal_httpd_gathering_writes", "Writes waiting to be forwarded to the leader in the next batch.", gathering)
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
