//go:build soak

package mutants

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"
)

var only = flag.String("only", "", "build these only: names separated by commas")

func TestMutants_AreFound(t *testing.T) {
	found, chosen := 0, choose(t, mutants(t))
	for _, m := range chosen {
		overlay, err := Overlay(root, m.file(), t.TempDir())
		if err != nil {
			t.Errorf("%v\n%s", err, refresh(m.file()))
			continue
		}
		start := time.Now()
		// A property may need all its cases to find the bug. A tag in the patch comes later, and replaces this one.
		m.run = slices.Insert(m.run, 1, "-tags", "full", "-vet=off")
		cmd := exec.CommandContext(t.Context(), "go", m.run...)
		cmd.Dir = root
		cmd.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" -overlay="+overlay) // also for the binaries that a test builds
		cmd.Env = append(cmd.Env, "TIDALD=", "TIDALCTL=")                                    // Programs that were built before do not have the bug.
		// The first case that fails is enough. If it were kept in a file, later runs would begin with it.
		cmd.Env = append(cmd.Env, "RAPID_SHRINKTIME=1ms", "RAPID_NOFAILFILE=true")
		out, err := cmd.CombinedOutput()
		switch failed := strings.Contains(string(out), "--- FAIL: "); {
		case err == nil:
			t.Errorf("%s survived. %s\nTo see why, put the bug into the code and run its test:\n"+
				"\tgit apply testenv/mutants/%s\n\tgo %s\n\tgit apply -R testenv/mutants/%s\n%s",
				m.name, m.bug, m.file(), strings.Join(m.run, " "), m.file(), out)
		case !failed: // it did not compile, or panicked outside a test
			t.Errorf("%s: no test failed, but go %s did: %v\n%s\n%s", m.name, strings.Join(m.run, " "), err, out, refresh(m.file()))
		default:
			found++
			t.Logf("%s: found in %s", m.name, time.Since(start).Round(time.Second))
		}
	}
	fmt.Printf("mutants: %d of %d found\n", found, len(chosen))
}

func choose(t *testing.T, all []mutant) []mutant {
	if *only == "" {
		return all
	}
	names := strings.Split(*only, ",")
	for _, name := range names {
		if !slices.ContainsFunc(all, func(m mutant) bool { return m.name == name }) {
			t.Errorf("there is no %s.patch", name)
		}
	}
	return slices.DeleteFunc(all, func(m mutant) bool { return !slices.Contains(names, m.name) })
}
