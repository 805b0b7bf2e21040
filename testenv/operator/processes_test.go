//go:build soak && linux

package operator

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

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
