//go:build unix

package runs

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// terminateOnCancel sends SIGTERM to cmd and its descendants when its context is done. If group is set, they
// Run in their own process group. After cmd has exited, killRest may be called to kill any signalled
// processes that remain.
func terminateOnCancel(cmd *exec.Cmd, group bool) (killRest func()) {
	var targets []int
	send := func(signal syscall.Signal) {
		for _, pid := range targets {
			_ = syscall.Kill(pid, signal) // It fails if the process has ended.
		}
	}

	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: group}
	cmd.Cancel = func() error {
		targets = []int{-cmd.Process.Pid}
		if !group {
			targets = processTree(cmd.Process.Pid)
		}
		send(syscall.SIGTERM)
		return nil
	}
	return func() { send(syscall.SIGKILL) }
}

// processTree returns a process and its descendants, parents first. On a machine without ps, it returns only the process.
func processTree(root int) []int {
	table, _ := exec.Command("ps", "-A", "-o", "pid=", "-o", "ppid=").Output()
	children := map[int][]int{}
	for line := range strings.Lines(string(table)) {
		var pid, parent int
		if _, err := fmt.Sscan(line, &pid, &parent); err == nil {
			children[parent] = append(children[parent], pid)
		}
	}

	tree := []int{root}
	for i := 0; i < len(tree); i++ {
		tree = append(tree, children[tree[i]]...)
	}
	return tree
}

// killGroup kills the remaining processes in cmd's group after cmd has exited.
func killGroup(cmd *exec.Cmd) {
	if cmd.Process != nil {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // It fails if nothing is left.
	}
}

// guardScript starts a watchdog and then execs the command. If file descriptor 3 reaches EOF without a line,
// the watchdog kills the command, along with its process group if it has one.
const guardScript = `( (trap '' TERM; read -r line <&3 || kill -KILL -$$ || kill -KILL $$) >/dev/null 2>&1 & ); exec "$@" 3<&-`

// guard ensures that cmd and its process group die even if tidalctl is killed, by watching a pipe that the
// kernel then closes. Once cmd has exited, the caller must call either release, which kills the rest of the
// group, or spare, which leaves it running.
func guard(cmd *exec.Cmd) (release, spare func(), err error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	cmd.Args = append([]string{"sh", "-c", guardScript, "tidalctl-guard"}, cmd.Args...)
	cmd.ExtraFiles = []*os.File{r}

	release = func() { _, _ = r.Close(), w.Close() }
	spare = func() {
		_, _ = w.WriteString("\n") // The pipe is empty, and r is still open.
		release()
	}
	return release, spare, nil
}
