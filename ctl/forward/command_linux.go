package forward

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// dieWithParent has the kernel kill the program if the forwarder is killed.
func dieWithParent(attr *syscall.SysProcAttr) { attr.Pdeathsig = syscall.SIGKILL }

// onlyZombies reports whether a process group is non-empty and contains only zombies. In a container whose
// PID 1 does not reap orphans, they stay in their group forever.
func onlyZombies(group int) bool {
	// Check twice, because a process may fork and exit after we list /proc but before we read its state.
	first := zombiesOf(group)
	return first > 0 && zombiesOf(group) == first
}

// zombiesOf returns the number of zombies in a process group, or 0 if one of its processes is running.
func zombiesOf(group int) (zombies int) {
	// These are field offsets in /proc/PID/stat, counted from after the program name. See proc_pid_stat(5).
	const state, processGroup, threads = 0, 2, 17
	paths, _ := filepath.Glob("/proc/[0-9]*/stat") // only a bad pattern is an error
	for _, path := range paths {
		stat, _ := os.ReadFile(path) // a process that is gone has no fields
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		if len(fields) <= threads || fields[processGroup] != strconv.Itoa(group) {
			continue
		}
		if fields[state] != "Z" || fields[threads] != "1" { // the main thread may exit before the others
			return 0
		}
		zombies++
	}
	return zombies
}
