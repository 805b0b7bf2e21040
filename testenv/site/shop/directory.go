package shop

import (
	"context"
	"fmt"
	"os/exec"
)

// Member is the name of the sole member in a saved data directory.
const Member = "n1"

// Copy copies the saved data directory kept to a new path, and runs `tidald adopt` on it. Benchmarks work on
// a copy, so that their writes, upgrades and membership changes do not affect the next run.
func Copy(ctx context.Context, tidald, kept, to string) error {
	for _, args := range [][]string{{"cp", "-a", kept + "/.", to}, {tidald, "adopt", "--data-dir", to}} {
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", cmd, err, out)
		}
	}
	return nil
}
