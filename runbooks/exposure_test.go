package runbooks

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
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
			for began := time.Now(); cut.Load() && !failover; {
				if time.Since(began) >= patience || client.Sleep(ctx, 10*time.Millisecond) != nil {
					return &CommandError{Exit: 1, Why: "no response"}
				}
			}
			return nil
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

func TestExposure_IsTheLongestFault(t *testing.T) {
	const s = time.Second
	one := harm.Fault{Members: []string{"a"}}
	effects := map[string][]harm.Effect{
		"cut":        {{Fault: one, For: time.Minute, Cure: "heal"}},
		"cut for 2s": {{Fault: one, For: 2 * s, Cure: "heal"}},
		"kill":       {{Fault: one, Cure: "start a"}},
		"restart":    {{Fault: one, Brief: true}},
		"heal":       {{Ends: "heal"}},
		"start":      {{Ends: "start a"}},
		"blip":       {{Fault: one, Cure: "start a"}, {Takes: 3 * s}, {Ends: "start a"}},
		"script":     {{Unknown: true}},
		"read":       nil,
	}

	// Each command takes a second, and is followed by nine more.
	for commands, want := range map[string]time.Duration{
		"cut":                10 * s,
		"cut, read":          20 * s,
		"cut for 2s, read":   2 * s,
		"cut, heal, read":    11 * s,
		"kill, heal, read":   30 * s,
		"kill, start, read":  11 * s,
		"restart, read":      s,
		"blip, read":         s,
		"script, read":       20 * s,
		"script, cut for 2s": 2 * s,
		"read":               -1,
	} {
		var e exposure
		now := time.Unix(1e9, 0)
		for command := range strings.SplitSeq(commands, ", ") {
			e.add(Step{Command: command}, effects[command], now, now.Add(s))
			now = now.Add(10 * s)
		}

		got, found := e.longest(now, func(_, _ time.Time) time.Duration { return 0 })
		if found != (want >= 0) || found && got != want {
			t.Errorf("%s: %s, %t; want %s", commands, got, found, want)
		}
	}
}
