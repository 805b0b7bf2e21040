package beat

import "syscall"

// niceness is the lowest priority but one that still gets a tenth of a processor that others want for
// themselves: what is nice has to end.
const niceness = 10

// lower lowers the priority of the calling thread: Linux has one for each. The system call returns 20 minus the
// niceness. A process that was started with a lower priority keeps it.
func lower() {
	if p, err := syscall.Getpriority(syscall.PRIO_PROCESS, 0); err == nil && p > 20-niceness {
		_ = syscall.Setpriority(syscall.PRIO_PROCESS, 0, niceness)
	}
}
