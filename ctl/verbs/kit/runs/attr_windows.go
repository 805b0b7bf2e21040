package runs

import (
	"os/exec"
	"strconv"
)

// terminateOnCancel kills cmd and its descendants when its context ends. Windows has no SIGTERM, and no signal for a
// process group that works without a console.
func terminateOnCancel(cmd *exec.Cmd, _ bool) (killRest func()) {
	cmd.Cancel = func() error {
		if exec.Command("taskkill", "/T", "/F", "/PID", strconv.Itoa(cmd.Process.Pid)).Run() == nil {
			return nil
		}
		return cmd.Process.Kill()
	}
	return func() {}
}

// killGroup does nothing: Windows has no process groups that outlast their first process.
func killGroup(*exec.Cmd) {}

// guard does nothing, because Windows has no process groups that outlast their first process.
func guard(*exec.Cmd) (release, spare func(), err error) { return func() {}, func() {}, nil }
