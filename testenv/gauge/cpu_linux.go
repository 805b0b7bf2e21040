package gauge

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// CPUTime returns a process's CPU time, from the clock that clock_getcpuclockid(3) returns. That clock has
// nanosecond resolution, whereas /proc/PID/stat counts 10 ms ticks.
func CPUTime(pid int) (time.Duration, error) {
	var t unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|2), &t); err != nil {
		return 0, fmt.Errorf("read the CPU time of process %d: %w", pid, err)
	}
	return time.Duration(t.Nano()), nil
}
