package cluster

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

// TestMain builds both programs once for all tests of the package.
func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "tidal-cluster-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	if err := os.Setenv("XDG_STATE_HOME", dir); err != nil { // for the verdicts of drills
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	for _, name := range []string{"tidald", "tidalctl"} {
		path, err := testenv.Program(dir, name)
		if err := errors.Join(err, os.Setenv(strings.ToUpper(name), path)); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
	}
	return m.Run()
}
