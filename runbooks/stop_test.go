package runbooks

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestRun_StopsAtTheFirstBreach(t *testing.T) {
	const rest = "\nsteps: [{hold: 9900ms}, {run: down, undo: up, hold: 30s}, {run: next, within: 1s}]"
	for _, tc := range []struct {
		file, by string
		latest   time.Duration
	}{
		{"limits: {pause: 1s}", LimitPause, 12 * time.Second},
		{"limits: {failed: 0%}", LimitFailed, 11 * time.Second},
		{"limits: {failed: 1%}", LimitFailed, 12 * time.Second},
		{"limits: {p99: 1ms}", LimitP99, 5 * time.Second},
		{"probes: [{run: ping, every: 10s, may_fail_for: 1s}]", "probe: ping", 12 * time.Second},
		{"probes: [hang]", "probe: hang", 13 * time.Second},
		{"load: crash", StepLoad, 4 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			got, commands := runShop(t.Context(), t, parsed(t, tc.file+rest))
			if got.Verdict != Fail || got.StoppedBy != tc.by || got.Steps[got.Decisive()].Name != tc.by {
				t.Errorf("%s: the verdict is %s, stopped by %q: %+v", tc.file, got.Verdict, got.StoppedBy, got.Steps)
			}
			if after := got.StoppedAt.Sub(got.StartedAt); after > tc.latest || slices.Contains(commands, "next") {
				t.Errorf("%s: stopped after %s, with the commands %q", tc.file, after, commands)
			}
		})
	}
}

func TestRun_WaitsForTheApplicationAsLongAsTheFileSays(t *testing.T) {
	for key, want := range map[string]Verdict{"": Inconclusive, "start_within: 1m\n": Pass} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite()
			s.down.Store(true)
			defer time.AfterFunc(50*time.Second, func() { s.down.Store(false) }).Stop()

			got := s.run(t.Context(), parsed(t, key+"limits: {pause: none}\nprobes: [ping]\nsteps: [{hold: 1s}]"))
			if got.Verdict != want {
				t.Errorf("with %q, the verdict is %s, want %s", key, got.Verdict, want)
			}
		})
	}
}

func TestRun_CtrlCThatReachesTheCommandFirstIsNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		f := newFake()
		f.does = map[string]func(context.Context) error{"ssh": func(context.Context) error {
			time.AfterFunc(time.Millisecond, cancel)
			return &CommandError{Exit: 255}
		}}
		if got := f.run(ctx, parsed(t, "steps: [{run: ssh}]")); got.Verdict != Aborted {
			t.Errorf("the verdict is %s: %+v", got.Verdict, got.Steps)
		}
	})
}
