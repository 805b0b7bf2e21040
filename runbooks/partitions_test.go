package runbooks

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/testenv"
)

func withProbe(name string, p Probe) Runbook {
	book := drill(name)
	p.Command = "ping"
	book.Probes = []Probe{p}
	return book
}

func TestDrills_PassOnlyAnApplicationWithFailover(t *testing.T) {
	testenv.Slow(t)

	const s = time.Second
	probes := []Probe{{}, {MayFailFor: 5 * s}, {MayFailFor: 12 * s}, {Every: 30 * s}, {Every: 7 * s, MayFailFor: 8 * s}, {Timeout: 20 * s, MayFailFor: s}}
	for i, name := range []string{"leader-loss", "minority-cut", "one-way-cut"} {
		for _, probe := range probes {
			synctest.Test(t, func(t *testing.T) {
				got := newModel(modelMembers...).run(t.Context(), withProbe(name, probe), Args{})
				if step := stepNamed(got, "probe: ping"); got.Verdict != Pass || step.Warning {
					t.Errorf("%s with %+v and failover: %+v, %+v", name, probe, got.Steps[got.Decisive()], step)
				}

				// Each member meets each patience in one of the drills.
				for j, member := range modelMembers {
					m := newModel(member)
					m.patience = []time.Duration{0, 4 * s, time.Hour}[(i+j)%3]
					if got := m.run(t.Context(), withProbe(name, probe), Args{}); got.Verdict != Fail {
						t.Errorf("%s with %+v, only through %s and with a patience of %s: %s", name, probe, member, m.patience, got.Verdict)
					}
				}
			})
		}
	}
}

func TestDrills_RoundsDoNoMoreHarmThanTheFirstFault(t *testing.T) {
	testenv.Slow(t)

	for name, elections := range map[string]int{"leader-loss": 1, "one-way-cut": 1, "minority-cut": 0, "slow-link": 0} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(modelMembers...)
			got := m.run(t.Context(), withProbe(name, Probe{}), Args{Hold: time.Minute})
			if got.Verdict != Pass || m.elections != elections || m.mostAway != 1 || m.leader != "a" {
				t.Errorf("%s: %s after %d elections, with %d members away together and the leader %s", name, got.Verdict, m.elections, m.mostAway, m.leader)
			}

			// Only the first fault has the hold of the operator.
			if got.TookMS > 75_000 {
				t.Errorf("%s took %d ms", name, got.TookMS)
			}
		})
	}
}

func TestDrills_HaveOneFaultWithoutProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel()
		got := m.run(t.Context(), drill("minority-cut"), Args{})
		want := []string{"tidalctl partition --isolate b --for 20s --keep-quorum --confirm=b", "tidalctl heal --all"}
		if got.Verdict != Pass || !slices.Equal(m.commands, want) {
			t.Errorf("the verdict is %s, after %q", got.Verdict, m.commands)
		}
	})
}

func TestDrills_GoOnIfTheClusterRefusesWhatOnlyProbesNeed(t *testing.T) {
	for refused, warning := range map[string]string{"--isolate r": "no fault affected r", "promote": ""} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(modelMembers...)
			m.refuses = refused
			got := m.run(t.Context(), withProbe("minority-cut", Probe{}), Args{})
			probe := stepNamed(got, "probe: ping")
			if got.Verdict != Pass || probe.Warning != (warning != "") || !strings.Contains(probe.Detail, warning) {
				t.Errorf("without %s, the verdict is %s: %+v", refused, got.Verdict, got.Steps)
			}
		})
	}
}
