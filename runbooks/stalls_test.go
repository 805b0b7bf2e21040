package runbooks

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
)

func TestStalls_AreTheDelaysOfATimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s stalls
		start := time.Now()
		for _, delay := range []time.Duration{0, 0, 150 * time.Millisecond, 3 * time.Second, 0} {
			time.Sleep(stallTick + delay)
			s.tick(time.Now())
		}

		// The last stall has not been noticed yet.
		time.Sleep(stallTick + time.Second)
		if got := s.within(start, time.Now()); got != 4*time.Second {
			t.Errorf("the stalls took %s", got)
		}
		if got := s.within(time.Now().Add(-300*time.Millisecond), time.Now()); got != 300*time.Millisecond {
			t.Errorf("%s of them are within the last 300ms", got)
		}
	})
}

func TestRun_TellsAStalledMachineFromAFailure(t *testing.T) {
	for name, tc := range map[string]struct {
		file  string
		stall time.Duration
		lost  uint64
		want  Verdict
	}{
		"a pause":                      {"steps: [{run: stall, hold: 1s}]", 13 * time.Second, 0, Inconclusive},
		"a probe":                      {"limits: {pause: none}\nprobes: [ping]\nsteps: [{run: stall, hold: 5s}]", 3 * time.Second, 0, Inconclusive},
		"a step":                       {"steps: [{run: stall, within: 2s}]", 3 * time.Second, 0, Inconclusive},
		"a stall that does no harm":    {"steps: [{run: stall, hold: 1s}]", 3 * time.Second, 0, Pass},
		"an outage long after a stall": {"steps: [{run: stall, hold: 1m}, {run: down}]", 5 * time.Second, 0, Fail},
		"an outage with a short stall": {"steps: [{run: stall}, {run: down}]", time.Second, 0, Fail},
		"a lost write":                 {"steps: [{run: stall, hold: 1s}]", 13 * time.Second, 1, Fail},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, clients := newFake(), &losingShop{lost: tc.lost}
			r := &Run{Book: parsed(t, tc.file), Status: f.status, Beside: clients.beside, See: func(Step, string) {}, End: func(Result) {}}
			r.Write = func(ctx context.Context) (Writes, error) {
				_, err := clients.write(ctx)
				return clients, err
			}

			// The timers of a bubble are never late, so the command plays the stall: nothing is acknowledged, and the drill measures that.
			r.Command = func(ctx context.Context, line string) (err error) {
				clients.down.Store(line == "stall" || line == "down" || clients.down.Load())
				if line == "stall" {
					r.stalls.mu.Lock()
					r.stalls.spans = append(r.stalls.spans, stall{time.Now(), time.Now().Add(tc.stall)})
					r.stalls.mu.Unlock()
					err = client.Sleep(ctx, tc.stall)
					clients.down.Store(false)
				}
				return err
			}

			got := r.Do(t.Context())
			step := got.Steps[got.Decisive()]
			if got.Verdict != tc.want || strings.Contains(step.Detail, "this machine stalled") != (tc.want == Inconclusive) {
				t.Errorf("%s: the verdict is %s, by %+v", name, got.Verdict, step)
			}
		})
	}
}

type losingShop struct {
	shop
	lost uint64
}

func (s *losingShop) Audit(ctx context.Context) (Count, error) {
	count, err := s.shop.Audit(ctx)
	count.Lost = s.lost
	return count, err
}
