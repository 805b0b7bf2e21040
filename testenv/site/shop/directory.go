package shop

import (
	"context"
	"fmt"
	"os/exec"
)

// Member is the name of the only member of a data directory that is kept.
const Member = "n1"

// Copy copies the kept data directory of a stopped member to a new path, and adopts the copy with the program tidald. A benchmark
// works on the copy, so that its writes, upgrades and new members do not reach the next run.
func Copy(ctx context.Context, tidald, kept, to string) error {
	for _, args := range [][]string{{"cp", "-a", kept + "/.", to}, {tidald, "adopt", "--data-dir", to}} {
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", cmd, err, out)
		}
	}
	return nil
}
