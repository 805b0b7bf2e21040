package runbooks

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// trickle is a client that gets one write acknowledged in each interval, but no more than most.
type trickle struct {
	began    time.Time
	interval time.Duration
	most     uint64
}

func (c trickle) Acknowledged() uint64 { return min(c.most, uint64(time.Since(c.began)/c.interval)) }

func (c trickle) Audit(context.Context) (Count, error) { return Count{}, nil }

func TestDrills_DemandWritesButNoRate(t *testing.T) {
	const unlimited = 1 << 30
	for _, name := range []string{"leader-loss", "minority-cut", "one-way-cut", "slow-link"} {
		for _, tc := range []struct {
			interval time.Duration
			most     uint64
			want     Verdict
		}{
			{time.Millisecond, unlimited, Pass},
			{2 * time.Second, unlimited, Pass},
			{6 * time.Second, unlimited, Fail},
			{time.Millisecond, 0, Fail},
			{time.Millisecond, 10, Fail},
		} {
			synctest.Test(t, func(t *testing.T) {
				f := newFake()
				r := Run{Book: drill(name), Status: f.status, Command: f.command, See: func(Step, string) {}, End: func(Result) {}}
				r.Write = func(context.Context) (Writes, error) { return trickle{time.Now(), tc.interval, tc.most}, nil }
				if got := r.Do(t.Context()); got.Verdict != tc.want {
					t.Errorf("%s with %+v: %s by %+v", name, tc, got.Verdict, got.Steps[got.Decisive()])
				}
			})
		}
	}
}

func TestRun_AFileGetsTheRateThatItAsksFor(t *testing.T) {
	for key, want := range map[string]Verdict{"": Fail, ", any_rate: true": Pass} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake()
			r := Run{Book: parsed(t, "steps: [{writes: 100, within: 5s"+key+"}]"), Status: f.status, Command: f.command, See: func(Step, string) {}, End: func(Result) {}}
			r.Write = func(context.Context) (Writes, error) { return trickle{time.Now(), time.Second, 1000}, nil }
			if got := r.Do(t.Context()); got.Verdict != want {
				t.Errorf("with %q, the verdict is %s, want %s", key, got.Verdict, want)
			}
		})
	}
}

func TestPatienceFor_FollowsTheClusterAndNotAHiccup(t *testing.T) {
	const ms = time.Millisecond
	for want, latencies := range map[time.Duration][]time.Duration{
		patience:  {5 * ms, 3000 * ms, 400 * ms, 5 * ms},
		2400 * ms: {600 * ms, 1200 * ms, 1300 * ms, 600 * ms},
	} {
		if got := patienceFor(latencies); got != want {
			t.Errorf("after %v, the patience is %s, want %s", latencies, got, want)
		}
	}
}
