package runbooks

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks/harm"
	"github.com/tidaldb/tidal/testenv"
)

// The application has no failover for the member a, and is not concerned by the faults of b. Each attempt waits for up to patience.
func TestRun_PassesNoApplicationThatOnlyOutwaitsAFault(t *testing.T) {
	testenv.Slow(t)
	const s = time.Second
	fault := func(name string) harm.Fault { return harm.Fault{Members: []string{name}} }
	effects := map[string][]harm.Effect{
		"kill a": {{Fault: fault("a"), Cure: "start a"}}, "start a": {{Ends: "start a"}},
		"kill b": {{Fault: fault("b"), Cure: "start b"}}, "start b": {{Ends: "start b"}},
		"cut b for 2s": {{Fault: fault("b"), For: 2 * s, Cure: "heal"}},
		"restart b":    {{Fault: fault("b"), Brief: true, Stops: true}},
		"reseed b":     {{Fault: fault("b"), Brief: true}},
		"plug a":       {{Unknown: true}}, "unplug a": {{Unknown: true}},
		"plug b": {{Unknown: true}}, "unplug b": {{Unknown: true}},
		"script": {{Unknown: true}},
	}

	const tolerant = "probes: [{run: ping, may_fail_for: 3s}]\nsteps: "
	for _, tc := range []struct {
		file     string
		patience time.Duration
		want     Verdict
		detail   string // of the probe
	}{
		{tolerant + "[{run: kill a, hold: 7s}]", 0, Fail, ""},
		{tolerant + "[{run: kill a, hold: 3s}]", 0, Fail, ""},
		{tolerant + "[{run: kill b, hold: 5s}]", 0, Pass, "no fault affected a, c"},
		{tolerant + "[{run: kill b, hold: 3s}]", 0, Pass, "at most 3s, but no fault"},
		{tolerant + "[{run: kill a, hold: 1s}, {run: start a}, {run: kill b, hold: 7s}]", 0, Fail, ""},
		{tolerant + "[{run: kill b, hold: 7s}, {run: start b}, {run: kill a}, {run: start a}]", time.Hour, Fail, ""},
		{tolerant + "[{run: kill b, hold: 2s}, {run: start b}, {run: kill b, hold: 7s}]", 0, Pass, ""},
		{tolerant + "[{run: reseed b}, {run: kill b, hold: 7s}]", 0, Pass, ""},
		{tolerant + "[{run: restart b}, {run: kill b, hold: 7s}]", 0, Pass, "faults restart --for 7s"},
		{tolerant + "[{run: plug a, hold: 7s}]", 0, Inconclusive, "make the command itself sustain its fault for 7s"},
		{tolerant + "[{run: plug a, hold: 7s}]", time.Hour, Inconclusive, "make the command itself sustain its fault for 7s"},
		{tolerant + "[{run: plug b, hold: 7s}]", 0, Pass, "make the command itself sustain its fault for 7s"},
		{tolerant + "[{run: unplug a, hold: 2s}, {run: script}]", 0, Fail, ""},
		{tolerant + "[{run: unplug b, hold: 5s}]", 0, Pass, ""},
		{tolerant + "[{run: unplug b, hold: 2s}]", 0, Pass, ""},
		{tolerant + "[{run: cut b for 2s}]", 0, Pass, "give that step --for 7s"},
		{tolerant + "[{run: restart b, hold: 1m}]", 0, Pass, "faults restart --for 7s"},
		{tolerant + "[{run: script, hold: 1m}, {run: cut b for 2s, hold: 3s}]", 0, Pass, "lasted 2s"},
		{tolerant + "[{run: script, hold: 7s}, {run: script}]", 0, Pass, ""},
		{tolerant + "[{hold: 1s}]", 0, Pass, ""},
		{"probes: [{run: ping, every: 3s, timeout: 5s}]\nsteps: [{run: kill a, hold: 3500ms}]", time.Hour, Fail, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			var down, degraded atomic.Bool
			f, clients := newFake(), &shop{}
			status := func(ctx context.Context) (api.Status, error) {
				s, err := f.status(ctx)
				if down.Load() || degraded.Load() {
					s.Health.Level = api.HealthDegraded
				}
				return s, err
			}
			r := Run{
				Book: parsed(t, tc.file), Status: status, Write: clients.write, See: func(Step, string) {}, End: func(Result) {},
				Effects: func(line string, _ []string) []harm.Effect { return effects[line] },
				Command: func(ctx context.Context, line string) error {
					if strings.HasPrefix(line, "plug ") { // A script that ends its own fault.
						down.Store(line == "plug a")
						degraded.Store(true)
						defer down.Store(false)
						defer degraded.Store(false)
						return client.Sleep(ctx, 2*time.Second)
					}

					degraded.Store(line == "unplug b")
					repairs := line == "start a" || line == "script" || line == "tidalctl heal --all"
					down.Store(line == "kill a" || line == "unplug a" || down.Load() && !repairs)
					return nil
				},
				Beside: func(ctx context.Context, _, _ string) error { return attempt(ctx, down.Load, tc.patience) },
			}

			got := r.Do(t.Context())
			if step := stepNamed(got, "probe: ping"); got.Verdict != tc.want || !strings.Contains(step.Detail, tc.detail) {
				t.Errorf("%s\nthe verdict is %s, want %s with %q: %+v", tc.file, got.Verdict, tc.want, tc.detail, step)
			}
		})
	}
}

// attempt is a request of an application that waits for up to patience while it is down.
func attempt(ctx context.Context, down func() bool, patience time.Duration) error {
	err := client.Sleep(ctx, time.Millisecond)
	for began := time.Now(); down() && err == nil; {
		if time.Since(began) >= patience {
			return &CommandError{Exit: 1, Why: "no response"}
		}
		err = client.Sleep(ctx, 10*time.Millisecond)
	}
	return err
}
