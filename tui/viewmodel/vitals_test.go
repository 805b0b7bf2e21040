package viewmodel_test

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// measured returns a sample of three members with that many seconds of vitals, as a recording returns it.
func measured(t *testing.T, look, seconds int) viewmodel.Sample {
	t.Helper()
	s := scenes.Status(scenes.Members(3), look)
	line, err := json.Marshal(viewmodel.Sample{At: s.At, Status: &s, Vitals: scenes.Vitals(&s, look, seconds)})
	if err != nil {
		t.Fatal(err)
	}
	var x viewmodel.Sample
	if err := json.Unmarshal(line, &x); err != nil {
		t.Fatal(err)
	}
	return x
}

func TestCharts_AreFullInTheFirstFrame(t *testing.T) {
	for _, skew := range []time.Duration{0, time.Hour, -time.Hour} {
		x := measured(t, 60, api.VitalsSeconds)
		x.At = x.At.Add(skew)
		s := watch([]viewmodel.Sample{x}, 0, viewmodel.Choices{})
		for name, c := range map[string]viewmodel.Chart{
			"writes": s.Writes, "reads": s.Reads, "errors": s.Errors, "lag": s.Lag.Chart, "p50": s.WriteLatency.P50, "p99": s.ReadLatency.P99, "cpu": s.Members[1].CPUChart(),
		} {
			if columns := c.Columns(50); slices.Min(columns) < 0 || c.Now == "?" {
				t.Errorf("clocks %v apart, %s: now %s, columns %v", skew, name, c.Now, columns)
			}
		}
		if lags := s.Members[1].Lags(10); slices.Min(lags[:9]) != 2 {
			t.Errorf("clocks %v apart: the lags of a member are %v", skew, lags)
		}
	}
}

func TestCharts_WithoutVitalsAreUnknown(t *testing.T) {
	ended := []viewmodel.Sample{measured(t, 0, 5), at(20, scenes.Status(scenes.Members(3), 4))}
	for name, samples := range map[string][]viewmodel.Sample{"never": scenes.Named("quarantine").Samples, "no longer": ended} {
		s := watch(samples, 0, viewmodel.Choices{})
		m := row(t, s, "us-west")
		for i, now := range []string{s.Reads.Now, s.Errors.Now, s.ReadLatency.P50.Now, s.WriteLatency.P99.Now, m.CPU, m.Memory, m.Reads} {
			if now != "?" {
				t.Errorf("%s: value %d is %q", name, i, now)
			}
		}
		if last := s.Errors.Columns(60)[59]; last >= 0 || s.Writes.Now == "?" {
			t.Errorf("%s: the last column of the errors is %v, and the writes are %s", name, last, s.Writes.Now)
		}
	}
}

// A member that has crashed no longer reports the seconds that the next look asks for again.
func TestCharts_KeepThePastOfALostMember(t *testing.T) {
	before := measured(t, 60, api.VitalsSeconds)
	s := scenes.Status(scenes.Members(3), 61)
	scenes.Lose(&s, "ap-south", "refused", 60)
	after := viewmodel.Sample{At: s.At, Status: &s, Vitals: scenes.Vitals(&s, 61, api.VitalsSeconds)}
	was, got := watch([]viewmodel.Sample{before}, 0, viewmodel.Choices{}), watch([]viewmodel.Sample{before, after}, 0, viewmodel.Choices{})
	if !slices.Equal(was.Reads.Columns(300)[10:], got.Reads.Columns(300)[5:295]) {
		t.Error("the reads of the past have changed")
	}
	if m := row(t, got, "ap-south"); m.CPU != "?" || m.CPUChart().Columns(10)[5] < 0 || got.Unreported != 1 {
		t.Errorf("cpu %s, %v; %d members are unreported", m.CPU, m.CPUChart().Columns(10), got.Unreported)
	}
}

// The sample that brought the history is not always among those that are kept.
func TestState_AtKeepsTheVitals(t *testing.T) {
	samples := []viewmodel.Sample{measured(t, 60, api.VitalsSeconds), measured(t, 61, 5), measured(t, 62, 5)}
	var state viewmodel.State
	for _, x := range samples {
		state = state.Add(x)
	}
	got := viewmodel.Build(state.At(samples[1:], samples[1].At), viewmodel.Choices{}, viewmodel.Setting{Now: samples[1].At, Interval: time.Second})
	if want := watch(samples[:2], 0, viewmodel.Choices{}); !slices.Equal(got.Reads.Columns(60)[2:], want.Reads.Columns(60)[2:]) {
		t.Errorf("reads %v, want %v", got.Reads.Columns(60), want.Reads.Columns(60))
	}
}
