// Package metric creates and registers Prometheus metrics in one step, so that registration cannot be
// forgotten.
package metric

import "github.com/prometheus/client_golang/prometheus"

// Set creates and registers one component's metrics. Its methods panic on duplicate registration. It is not
// safe for concurrent use.
type Set struct {
	Registerer prometheus.Registerer // if nil, the metrics work but are not exported
	Labels     prometheus.Labels     // constant labels for every metric that the set creates

	all []prometheus.Collector
}

// Register adds an existing collector to the set and registers it.
func (s *Set) Register(c prometheus.Collector) {
	if s.Registerer != nil {
		s.Registerer.MustRegister(c)
	}
	s.all = append(s.all, c)
}

// Export registers either all or none of the metrics in a Set that was created without a Registerer. It is
// for components that are reopened, which need an error rather than a panic if the previous instance is still
// registered. reg may be nil.
func (s *Set) Export(reg prometheus.Registerer) error {
	if reg == nil {
		return nil
	}
	for i, c := range s.all {
		if err := reg.Register(c); err != nil {
			(&Set{Registerer: reg, all: s.all[:i]}).Unregister()
			return err
		}
	}
	s.Registerer = reg
	return nil
}

// Unregister removes all of the set's metrics from the registry, so that a new instance can register its own.
func (s *Set) Unregister() {
	if s.Registerer == nil {
		return
	}
	for _, c := range s.all {
		s.Registerer.Unregister(c)
	}
}

// Counter returns a new counter.
func (s *Set) Counter(name, help string) prometheus.Counter {
	return add(s, prometheus.NewCounter(prometheus.CounterOpts(s.options(name, help))))
}

// Counters returns a new counter vector with the given labels.
func (s *Set) Counters(name, help string, labels ...string) *prometheus.CounterVec {
	return add(s, prometheus.NewCounterVec(prometheus.CounterOpts(s.options(name, help)), labels))
}

// Gauge returns a new gauge.
func (s *Set) Gauge(name, help string) prometheus.Gauge {
	return add(s, prometheus.NewGauge(prometheus.GaugeOpts(s.options(name, help))))
}

// Gauges returns a new gauge vector with the given labels.
func (s *Set) Gauges(name, help string, labels ...string) *prometheus.GaugeVec {
	return add(s, prometheus.NewGaugeVec(prometheus.GaugeOpts(s.options(name, help)), labels))
}

// GaugeFunc adds a gauge that calls value at each scrape, possibly from several goroutines at once.
func (s *Set) GaugeFunc(name, help string, value func() float64) {
	s.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts(s.options(name, help)), value))
}

// Histogram returns a new histogram. buckets are its upper bounds, ascending.
func (s *Set) Histogram(name, help string, buckets []float64) prometheus.Histogram {
	return add(s, prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets, ConstLabels: s.Labels}))
}

func (s *Set) options(name, help string) prometheus.Opts {
	return prometheus.Opts{Name: name, Help: help, ConstLabels: s.Labels}
}

func add[C prometheus.Collector](s *Set, c C) C {
	s.Register(c)
	return c
}

// Truth converts b to a gauge value: 1 for true, and 0 for false.
func Truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
