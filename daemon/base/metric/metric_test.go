package metric_test

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/base/metric"
)

func useEveryKind(s *metric.Set) {
	s.Counter("a_total", "A.").Inc()
	s.Counters("b_total", "B.", "kind").WithLabelValues("x").Inc()
	s.Gauge("c", "C.").Set(1)
	s.Gauges("d", "D.", "kind").WithLabelValues("x").Set(1)
	s.GaugeFunc("e", "E.", func() float64 { return 1 })
	s.Histogram("f", "F.", []float64{1}).Observe(1)
}

func TestSet_IsCollectedWithItsLabelsUntilUnregistered(t *testing.T) {
	reg := prometheus.NewRegistry()
	s := metric.Set{Registerer: reg, Labels: prometheus.Labels{"group": "root"}}
	useEveryKind(&s)
	useEveryKind(&metric.Set{}) // A set without a registry works too.
	families, err := reg.Gather()
	if err != nil || len(families) != 6 {
		t.Fatalf("Gather() = %d families, %v, want 6", len(families), err)
	}
	for _, f := range families {
		if got := f.GetMetric()[0].GetLabel()[0].GetValue(); got != "root" {
			t.Errorf("%s has the group %q, want root", f.GetName(), got)
		}
	}
	s.Unregister()
	if families, err := reg.Gather(); err != nil || len(families) != 0 {
		t.Errorf("after Unregister, Gather() = %d families, %v, want none", len(families), err)
	}
}

func TestSet_ExportsAllOrNothing(t *testing.T) {
	reg := prometheus.NewRegistry()
	var first, second metric.Set
	first.Counter("shared_total", "Both sets have it.")
	second.Counter("own_total", "Only the second set has it.")
	second.Counter("shared_total", "Both sets have it.")
	wantMetrics := func(want int) {
		t.Helper()
		if got, err := reg.Gather(); err != nil || len(got) != want {
			t.Fatalf("Gather() = %v, %v; want %d metrics", got, err, want)
		}
	}
	if err := first.Export(reg); err != nil {
		t.Fatal(err)
	}
	if err := second.Export(reg); err == nil {
		t.Fatal("Export() accepted a metric that the registry has already")
	}
	second.Unregister()
	wantMetrics(1)

	first.Unregister()
	if err := second.Export(reg); err != nil {
		t.Fatal(err)
	}
	wantMetrics(2)
}
