//go:build soak && linux

package operator

import (
	"fmt"
	"testing"
	"time"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/mutants"
)

func TestSoak_OperatorCuresIncidentsOfProcesses(t *testing.T) {
	dir := t.TempDir()
	overlay, err := mutants.Overlay("../..", "testdata/clock.patch", dir)
	if err != nil {
		t.Fatal(err)
	}
	skewed, err := testenv.Build("../..", dir, "tidald", "-overlay", overlay)
	if err != nil {
		t.Fatal(err)
	}

	programs := Programs{Tidald: testenv.Tidald(t), Skewed: skewed}
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			Play(t, NewProcesses(t, programs), Draw(seed))
		})
	}
}

// The simulated site has no standard error, and cannot stop the timers of a member.
func TestSoak_SickProcessSlowsNoOther(t *testing.T) {
	const noise = 300 * time.Millisecond // Other tests share the machine.
	programs := Programs{Tidald: testenv.Tidald(t)}
	for _, kind := range []Kind{LogBlocked, Starved} {
		for machine, place := range places {
			t.Run(fmt.Sprint(kind, "/", place), func(t *testing.T) {
				c := newCluster(t, NewProcesses(t, programs), Incident{Voters: 3, Secure: true})
				checkGoals(c, kind, c.machines[machine], noise)
			})
		}
	}
}

// parallelUnlessHeavy gives an incident with heavy traffic the machine to itself. Several of them saturate two processors, and
// the resulting write latency would be blamed on the links.
func parallelUnlessHeavy(t *testing.T, in LinkIncident) {
	if !in.Heavy {
		t.Parallel()
	}
}

func TestSoak_LinksInNamespaces(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		in := DrawLinks(seed)
		in.Secure = true
		in.World = World{}
		for i, f := range in.Links {
			if f.State == Slow {
				in.Links[i].State = Closed
			}
		}

		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			parallelUnlessHeavy(t, in)
			InNamespaces(t, func(site Site) { PlayLinks(t, site, in, &QuietRuns{}) })
		})
	}
}

// The gates of this site delay what the kernel cannot delay everywhere.
func TestSoak_LinksOverDistances(t *testing.T) {
	var quiet QuietRuns
	t.Cleanup(func() { t.Log(&quiet) })

	programs := Programs{Tidald: testenv.Tidald(t)}
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		in := DrawLinks(seed)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			parallelUnlessHeavy(t, in)
			PlayLinks(t, NewProcesses(t, programs), in, &quiet)
		})
	}
}

// Only real processes can be frozen together with their timers.
func TestSoak_TimelineMatchesTheClientsPauses(t *testing.T) {
	programs := Programs{Tidald: testenv.Tidald(t)}
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			playTimeline(t, NewProcesses(t, programs), seed, Paused, Paused, Killed, Isolated, DiskHangs)
		})
	}
}

func TestSoak_TimelineIsTrueOfTheInjectedFaults(t *testing.T) {
	programs := Programs{Tidald: testenv.Tidald(t)}
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			playTruth(t, NewProcesses(t, programs), seed, Paused, Paused, Killed, Isolated)
		})
	}
}
