//go:build soak && linux

package operator

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	processes "github.com/tidaldb/tidal/testenv/cluster"
	"github.com/tidaldb/tidal/testenv/mutants"
)

func TestSoak_OperatorCuresIncidentsOfProcesses(t *testing.T) {
	dir := t.TempDir()
	programs := Programs{Tidald: processes.Binary(t), Skewed: filepath.Join(dir, "tidald")}
	overlay, err := mutants.Overlay("../..", "testdata/clock.patch", dir)
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", "-ldflags=-w", "-overlay", overlay, "-o", programs.Skewed, "../../cmd/tidald").CombinedOutput(); err != nil {
		t.Fatalf("build tidald with a wrong clock: %v\n%s", err, out)
	}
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
	programs := Programs{Tidald: processes.Binary(t)}
	for _, kind := range []Kind{LogBlocked, Starved} {
		for machine, place := range places {
			t.Run(fmt.Sprint(kind, "/", place), func(t *testing.T) {
				c := newCluster(t, NewProcesses(t, programs), Incident{Voters: 3, Secure: true})
				checkGoals(c, kind, c.machines[machine], noise)
			})
		}
	}
}

func TestSoak_LinksInNamespaces(t *testing.T) {
	tidald := func() string { return processes.Binary(t) }
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		in := DrawLinks(seed)
		in.Secure = true
		for i, f := range in.Links {
			if f.State == Slow {
				in.Links[i].State = Closed
			}
		}

		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			InNamespaces(t, tidald, func(site Site) { PlayLinks(t, site, in) })
		})
	}
}
