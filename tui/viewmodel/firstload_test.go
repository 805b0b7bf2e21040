package viewmodel_test

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestBuild_TheFirstLoadSetsNoAxis(t *testing.T) {
	for uptime, want := range map[time.Duration]float64{time.Second: 9, time.Hour: 3000} {
		var samples []viewmodel.Sample
		var total uint64
		for second, writes := range []uint64{0, 3000, 2500, 70, 0, 400, 8, 9, 7, 8} {
			total += writes
			s := scenes.Status(scenes.Members(3), 0)
			for i := range s.Regions {
				s.Regions[i].AppliedWrites = new(total)
				s.Regions[i].UptimeMS = new(uptime.Milliseconds() + int64(second)*1000)
			}
			samples = append(samples, at(second, s))
		}

		chart := watch(samples, 0, viewmodel.Choices{}).Writes
		if got := slices.Max(chart.AfterFirstLoad().Columns(300)); got != want {
			t.Errorf("a burst %s after the start: the axis has room for %v, want %v", uptime, got, want)
		}
	}
}
