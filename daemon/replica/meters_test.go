package replica

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestMeters_RememberABurstLongerThanItsTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMeters()
		for _, step := range []struct {
			after   time.Duration
			applied uint64 // in all
			want    float64
		}{
			{100 * time.Millisecond, 300, 300},
			{100 * time.Millisecond, 1000, 1000},
			{11 * time.Second, 1005, 1000},
			{time.Second, 1005, 5},
			{time.Hour, 1005, 0},
		} {
			time.Sleep(step.after)
			if got := m.read(&Status{}, time.Second, step.applied).BytesPerSecond; got != step.want {
				t.Errorf("%+v: %g bytes a second", step, got)
			}
		}
	})
}
