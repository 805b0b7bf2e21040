package systemd

import (
	"fmt"
	"os"
	"strings"
)

// Process describes how a process was started.
type Process struct {
	Parent, User, Group int
	Command             []string
	Environment         map[string]string
}

// ProcessOf describes the process pid. It returns false if the process has exited, or cannot be inspected by
// this user or on this system.
func ProcessOf(pid int) (p Process, ok bool) {
	read := func(name string) string {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name)) // An unreadable file is treated as empty.
		return string(text)
	}

	status := read("status")
	number := func(label string) (n int) {
		_, rest, _ := strings.Cut(status, "\n"+label+":")
		_, _ = fmt.Sscan(rest, &n) // Without a status it stays 0.
		return n
	}
	p = Process{Parent: number("PPid"), User: number("Uid"), Group: number("Gid"), Environment: map[string]string{}}

	p.Command = strings.Fields(strings.ReplaceAll(read("cmdline"), "\x00", " ")) // as in Unit.Command
	for assignment := range strings.SplitSeq(read("environ"), "\x00") {
		if name, value, ok := strings.Cut(assignment, "="); ok {
			p.Environment[name] = value
		}
	}
	return p, len(p.Environment) > 0
}

// Has reports whether pid is the unit's main process or one of its descendants, as with a wrapper script.
func (u Unit) Has(pid int) bool {
	for pid > 1 && pid != u.PID {
		p, _ := ProcessOf(pid) // If the process has exited, Parent is 0.
		pid = p.Parent
	}
	return pid > 1
}
