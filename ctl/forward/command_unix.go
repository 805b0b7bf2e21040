//go:build unix

package forward

import (
	"context"
	"errors"
	"os/exec"
	"syscall"
	"time"
)

// childPoll is how often the forwarder checks whether a program's children have exited. They are not its own
// children, so it has to poll.
const childPoll = 20 * time.Millisecond

// ownGroup makes cmd run in its own process group, so that a script is terminated together with its children.
func ownGroup(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	dieWithParent(cmd.SysProcAttr)
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
}

// awaitGroup waits for every process in cmd's group to exit. It returns false if ctx is done first.
func awaitGroup(ctx context.Context, cmd *exec.Cmd) bool {
	group := cmd.Process.Pid
	for !errors.Is(syscall.Kill(-group, 0), syscall.ESRCH) && !onlyZombies(group) {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(childPoll):
		}
	}
	return true
}

// endGroup sends SIGTERM to the remaining processes in cmd's group, and SIGKILL after commandGrace.
func endGroup(cmd *exec.Cmd) {
	_ = cmd.Cancel() // usually, nothing is left
	ctx, cancel := context.WithTimeout(context.Background(), commandGrace)
	defer cancel()
	if !awaitGroup(ctx, cmd) {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	}
}
