//go:build unix

package forward

import (
	"os/exec"
	"syscall"
)

// ownGroup makes cmd run in a process group of its own, so that a script is ended together with its children. The function that it
// returns kills what is left of the group.
func ownGroup(cmd *exec.Cmd) (kill func()) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	dieWithParent(cmd.SysProcAttr)
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	return func() {
		if cmd.Process != nil {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // usually, nothing is left
		}
	}
}
