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
)

// withApplication runs a drill whose probes ask an application. Without failover, that is down while a partition lasts, and each of
// its attempts waits for the end of the partition for up to patience.
func withApplication(t *testing.T, book Runbook, hold time.Duration, failover bool, patience time.Duration) Report {
	t.Helper()
	f, clients := newFake(), &shop{}
	var cut atomic.Bool
	r := Run{
		Book: book, Args: Args{Hold: hold}, Status: f.status, Write: clients.write, See: func(Step, string) {}, End: func(Result) {},
		Command: func(ctx context.Context, line string) error {
			cut.Store(strings.Contains(line, "partition") || cut.Load() && !strings.Contains(line, "heal"))
			return f.command(ctx, line)
		},
		Beside: func(ctx context.Context, _, _ string) error {
			return attempt(ctx, func() bool { return cut.Load() && !failover }, patience)
		},
	}
	return r.Do(t.Context())
}

func TestDrills_PassOnlyAnApplicationWithFailover(t *testing.T) {
	const s = time.Second
	probes := []Probe{{}, {MayFailFor: 5 * s}, {MayFailFor: 12 * s}, {Every: 30 * s}, {Every: 7 * s, MayFailFor: 8 * s}, {Timeout: 20 * s, MayFailFor: s}}
	for _, name := range []string{"leader-loss", "minority-cut", "one-way-cut"} {
		for _, probe := range probes {
			for _, patience := range []time.Duration{0, 4 * s, time.Hour} {
				synctest.Test(t, func(t *testing.T) {
					book := drill(name)
					probe.Command = "ping"
					book.Probes = []Probe{probe}

					if got := withApplication(t, book, 0, false, patience); got.Verdict != Fail {
						t.Errorf("%s with %+v, without failover and with a patience of %s: %s", name, probe, patience, got.Verdict)
					}
					if got := withApplication(t, book, 0, true, patience); got.Verdict != Pass {
						t.Errorf("%s with %+v and failover: %+v", name, probe, got.Steps[got.Decisive()])
					}
				})
			}
		}
	}
}

func TestDrills_AreInconclusiveIfTheirHoldIsTooShortForAProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		book := drill("minority-cut")
		book.Probes = []Probe{{Command: "ping", MayFailFor: 12 * time.Second}}

		got := withApplication(t, book, 3*time.Second, false, 0)
		if step := got.Steps[got.Decisive()]; got.Verdict != Inconclusive || step.Kind != KindProbe || !strings.Contains(step.Detail, "--hold 25s") {
			t.Errorf("the verdict is %s, by %+v", got.Verdict, step)
		}
	})
}

// The application has no failover for the member a, and is not concerned by the faults of b. Each attempt waits for up to patience.
func TestRun_PassesNoApplicationThatOnlyOutwaitsAFault(t *testing.T) {
	const s = time.Second
	fault := func(name string) harm.Fault { return harm.Fault{Members: []string{name}} }
	effects := map[string][]harm.Effect{
		"kill a": {{Fault: fault("a"), Cure: "start a"}}, "start a": {{Ends: "start a"}},
		"kill b": {{Fault: fault("b"), Cure: "start b"}}, "start b": {{Ends: "start b"}},
		"cut b for 2s": {{Fault: fault("b"), For: 2 * s, Cure: "heal"}},
		"restart b":    {{Fault: fault("b"), Brief: true, Stops: true}},
		"reseed b":     {{Fault: fault("b"), Brief: true}},
		"plug a":       {{Unknown: true}}, "unplug b": {{Unknown: true}},
		"script": {{Unknown: true}},
	}

	const tolerant = "probes: [{run: ping, may_fail_for: 3s}]\nsteps: "
	for _, tc := range []struct {
		file     string
		patience time.Duration
		want     Verdict
		detail   string
	}{
		{tolerant + "[{run: kill a, hold: 7s}]", 0, Fail, ""},
		{tolerant + "[{run: kill b, hold: 5s}]", 0, Pass, ""},
		{tolerant + "[{run: kill b, hold: 3s}]", 0, Inconclusive, "can only fail after 4s; let a fault last for 7s, as with --hold 7s"},
		{tolerant + "[{run: kill a, hold: 1s}, {run: start a}, {run: kill b, hold: 7s}]", 0, Inconclusive, `"kill a" lasted 1s, and no attempt`},
		{tolerant + "[{run: kill a, hold: 2s}, {run: start a}, {run: kill b, hold: 7s}]", time.Hour, Inconclusive, "hold it for 7s before"},
		{tolerant + "[{run: kill b, hold: 2s}, {run: start b}, {run: kill b, hold: 7s}]", 0, Pass, ""},
		{tolerant + "[{run: reseed b}, {run: kill b, hold: 7s}]", 0, Pass, ""},
		{tolerant + "[{run: restart b}, {run: kill b, hold: 7s}]", 0, Inconclusive, "faults restart --for 7s"},
		{tolerant + "[{run: plug a, hold: 7s}]", 0, Inconclusive, "let the command itself keep up its fault for 7s"},
		{tolerant + "[{run: unplug b, hold: 5s}]", 0, Pass, ""},
		{tolerant + "[{run: unplug b, hold: 2s}]", 0, Inconclusive, "--hold 7s"},
		{tolerant + "[{run: cut b for 2s}]", 0, Inconclusive, "give that step --for 7s"},
		{tolerant + "[{run: restart b, hold: 1m}]", 0, Inconclusive, "faults restart --for 7s"},
		{tolerant + "[{run: cut b for 2s, hold: 1m}]", 0, Inconclusive, "give that step --for 7s"},
		{tolerant + "[{run: script, hold: 1m}, {run: cut b for 2s, hold: 3s}]", 0, Inconclusive, "lasted 2s"},
		{tolerant + "[{run: script, hold: 7s}, {run: script}]", 0, Pass, ""},
		{tolerant + "[{hold: 1s}]", 0, Pass, ""},
		{"probes: [{run: ping, every: 3s, timeout: 5s}]\nsteps: [{run: kill a, hold: 3500ms}]", time.Hour, Inconclusive, "no attempt"},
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
					if line == "plug a" { // A script that ends its own fault.
						down.Store(true)
						defer down.Store(false)
						return client.Sleep(ctx, time.Second)
					}

					degraded.Store(line == "unplug b")
					down.Store(line == "kill a" || down.Load() && line != "start a" && line != "tidalctl heal --all")
					return nil
				},
				Beside: func(ctx context.Context, _, _ string) error { return attempt(ctx, down.Load, tc.patience) },
			}

			got := r.Do(t.Context())
			if step := got.Steps[got.Decisive()]; got.Verdict != tc.want || !strings.Contains(step.Detail, tc.detail) {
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
