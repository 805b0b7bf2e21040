package systemd

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

// Has reports whether a process is the main process of the unit, or descends from it, as below a script.
func (u Unit) Has(pid int) bool {
	for ; pid > 1; pid = parentOf(pid) {
		if pid == u.PID {
			return true
		}
	}
	return false
}

// parentOf returns the parent of a process; 0: it is unknown.
func parentOf(pid int) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // The process may have ended.
	_, rest, _ := strings.Cut(string(status), "\nPPid:")
	number, _, _ := strings.Cut(rest, "\n")
	parent, _ := strconv.Atoi(strings.TrimSpace(number))
	return parent
}

// EnvironmentOf returns the variables with which a process was started, or false if this user or this system cannot see them.
func EnvironmentOf(pid int) (map[string]string, bool) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
	env := map[string]string{}
	for assignment := range strings.SplitSeq(string(text), "\x00") {
		if name, value, ok := strings.Cut(assignment, "="); ok {
			env[name] = value
		}
	}
	return env, err == nil && len(env) > 0
}
