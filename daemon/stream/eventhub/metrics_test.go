package eventhub_test

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/stream/eventhub"
)

func TestMetrics_CountTheFleetWithoutReadingTheState(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	reads := 0
	l := newLone(func(o *eventhub.Options) {
		open := o.State
		o.Metrics = registry
		o.State = func() (eventhub.State, error) {
			reads++
			return open()
		}
	})
	l.publish(t, `{"cluster":"a","kind":"k","health":"ok"}{"cluster":"b","kind":"k","health":"ok"}{"cluster":"c","kind":"k","health":"critical"}`)
	if err := l.Tick(t.Context(), l.now); err != nil {
		t.Fatal(err)
	}

	reads = 0
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]float64{}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if family.GetName() == "tidal_events_clusters" {
				counts[m.GetLabel()[0].GetValue()] = m.GetGauge().GetValue()
			}
		}
	}
	if reads != 0 || counts["ok"] != 2 || counts["critical"] != 1 {
		t.Errorf("a scrape reads the state %d times, and counts %v; want no read, 2 ok and 1 critical", reads, counts)
	}
}
