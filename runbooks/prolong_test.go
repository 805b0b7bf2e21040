package runbooks

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/testenv"
)

// The probe of these files can only fail after 6s, and surely does after 11s.
const tolerantProbe = "probes: [{run: ping, may_fail_for: 5s}]\nsteps:\n"

func TestRun_ProlongsAFaultThatIsTooShort(t *testing.T) {
	testenv.Slow(t)

	const cutB = "- run: tidalctl partition --isolate b --for "
	for _, tc := range []struct {
		name, steps string
		hold        time.Duration // that of Args
		most        time.Duration // for the application with failover
	}{
		{name: "the steps end it", steps: "- {run: tidalctl faults kill b, hold: 2s}", most: 7 * time.Second},
		{name: "the flag --hold", steps: "- run: tidalctl faults kill b", hold: time.Second, most: 7 * time.Second},
		{name: "a command ends it", steps: "- run: tidalctl faults kill b\n- hold: 5s\n- run: tidalctl faults start b", most: 7 * time.Second},
		{name: "it is long enough", steps: "- {run: tidalctl faults kill b, hold: 7s}", most: 7100 * time.Millisecond},
		{name: "only the first of two", steps: "- run: tidalctl faults kill c\n- run: tidalctl faults start c\n- run: tidalctl faults kill b", most: 8 * time.Second},
		{name: "it expires", steps: cutB + "2s\n  until: healthy\n  within: 3s", most: 12 * time.Second},
		{name: "it expires before the next", steps: cutB + "2s\n  hold: 2s\n- run: tidalctl partition --isolate c --for 1m", most: 13 * time.Second},
		{name: "its duration is that of the steps", steps: cutB + "{duration}\n  within: 1s\n- run: tidalctl heal --all", most: 7 * time.Second},
		{name: "a restart", steps: "- {run: tidalctl faults restart b, within: 1s}", most: 12 * time.Second},
		{name: "several restarts", steps: "- {run: tidalctl faults restart c b, within: 1s}", most: 23 * time.Second},
		{name: "a command with an undo", steps: "- {run: ssh stop b, undo: ssh start b}", most: 7 * time.Second},
		{name: "a command that a later one reverses", steps: "- {run: ssh stop b, hold: 1s}\n- run: ssh start b", most: 7 * time.Second},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				book := parsed(t, tolerantProbe+tc.steps)
				good := newModel("b", "c")
				got := good.run(t.Context(), book, Args{Hold: tc.hold})
				probe := stepNamed(got, "probe: ping")
				if got.Verdict != Pass || strings.Contains(probe.Detail, "lasted") || got.TookMS > tc.most.Milliseconds() || good.mostAway != 1 {
					t.Errorf("with failover: %s after %d ms, with %d members away together: %+v", got.Verdict, got.TookMS, good.mostAway, got.Steps)
				}

				for _, patience := range []time.Duration{0, time.Hour} {
					bad := newModel("b")
					bad.patience = patience
					if got := bad.run(t.Context(), book, Args{Hold: tc.hold}); stepNamed(got, "probe: ping").Verdict != Fail {
						t.Errorf("without failover, with a patience of %s: %s: %+v", patience, got.Verdict, got.Steps)
					}
				}
			})
		})
	}
}

func TestRun_ProlongsNoOutage(t *testing.T) {
	for _, steps := range []string{
		"- run: tidalctl faults kill b\n- {run: tidalctl faults kill c, hold: 2s}",
		"- run: tidalctl faults kill b\n- {run: tidalctl faults restart c, hold: 2s}",
		"- {run: ssh stop b, undo: ssh start b}\n- {run: ssh stop c, undo: ssh start c, hold: 2s}",
	} {
		synctest.Test(t, func(t *testing.T) {
			got := newModel(modelMembers...).run(t.Context(), parsed(t, "limits: {pause: 2500ms}\n"+tolerantProbe+steps), Args{})
			if got.Verdict != Pass {
				t.Errorf("%s\nthe verdict is %s: %+v", steps, got.Verdict, got.Steps)
			}
		})
	}
}

func TestRun_ExcusesAProbeThatNeedsWritesDuringAnOutage(t *testing.T) {
	const steps = `
limits: {pause: 1m}
steps:
- run: tidalctl faults kill b
- {run: tidalctl faults kill c, hold: 20s}
- run: tidalctl faults start c
- run: tidalctl faults start b`
	for _, tc := range []struct {
		needsWrites string
		knows       []string
		want        Verdict
	}{{"true", modelMembers, Pass}, {"true", []string{"b"}, Fail}, {"false", modelMembers, Fail}} {
		synctest.Test(t, func(t *testing.T) {
			book := parsed(t, "probes: [{run: ping, may_fail_for: 5s, needs_writes: "+tc.needsWrites+"}]"+steps)
			if got := newModel(tc.knows...).run(t.Context(), book, Args{}); got.Verdict != tc.want {
				t.Errorf("%+v: the verdict is %s: %+v", tc, got.Verdict, got.Steps)
			}
		})
	}
}
