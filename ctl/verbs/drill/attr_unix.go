//go:build unix

package drill

import (
	"os/exec"
	"syscall"
)

// terminateOnCancel sends SIGTERM to cmd when its context ends. With group, cmd runs in a process group of its own,
// and the whole group gets the signal.
func terminateOnCancel(cmd *exec.Cmd, group bool) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: group}
	cmd.Cancel = func() error {
		if group {
			return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM)
		}
		return cmd.Process.Signal(syscall.SIGTERM)
	}
}
