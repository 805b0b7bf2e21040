package integrity

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

type memoryStamp struct{ at time.Time }

func (s *memoryStamp) Load() time.Time { return s.at }

func (s *memoryStamp) Store(at time.Time) error {
	s.at = at
	return nil
}

// passesWithin runs a process for some time, and returns how long after its start its passes began.
func passesWithin(t *testing.T, last Stamp, lifetime time.Duration, complete bool) (passes []time.Duration) {
	ctx, stop := context.WithTimeout(t.Context(), lifetime)
	defer stop()
	began := time.Now()
	Schedule{Pace: Pace{}.WithDefaults(), Last: last, Now: time.Now}.Run(ctx, func() bool {
		passes = append(passes, time.Since(began))
		return complete
	})
	return passes
}

func TestSchedule_ARestartRepeatsNoScrubThatIsNotDue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		last := &memoryStamp{}
		for i, process := range []struct {
			lifetime time.Duration
			complete bool
			want     []time.Duration
		}{
			{time.Hour, false, []time.Duration{time.Minute}},
			{time.Hour, true, []time.Duration{time.Minute}}, // The first pass was cut short.
			{10 * time.Hour, true, nil},
			{40 * time.Hour, true, []time.Duration{13*time.Hour + time.Minute, 37*time.Hour + time.Minute}},
		} {
			if got := passesWithin(t, last, process.lifetime, process.complete); !slices.Equal(got, process.want) {
				t.Errorf("process %d scrubs after %v, want %v", i+1, got, process.want)
			}
		}

		for name, at := range map[string]time.Time{"overdue": time.Now().Add(-50 * time.Hour), "in the future": time.Now().AddDate(1, 0, 0)} {
			if got := passesWithin(t, &memoryStamp{at}, time.Hour, true); !slices.Equal(got, []time.Duration{time.Minute}) {
				t.Errorf("with a last scrub that is %s, the passes begin after %v, want one after a minute", name, got)
			}
		}
	})
}
