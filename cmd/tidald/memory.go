package main

import (
	"errors"
	"fmt"
	"math"
	"os"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/moby/sys/mountinfo"
)

// envHeapLimit is the environment variable that sets the Go runtime's soft memory limit.
const envHeapLimit = "GOMEMLIMIT"

// containerLimit returns the lowest memory limit, in bytes, of this process's cgroup and its ancestors. It
// returns 0 if there is no limit or it cannot be read.
func containerLimit() (int64, error) {
	mounts, _ := mountinfo.GetMounts(mountinfo.FSTypeFilter("cgroup2")) // The search for memory.max reports an error.
	lowest := memoryHigh(os.DirFS("/"), mounts)
	hard, err := memlimit.FromCgroup()
	if errors.Is(err, memlimit.ErrNoLimit) || errors.Is(err, memlimit.ErrNoCgroup) || errors.Is(err, memlimit.ErrCgroupsNotSupported) {
		err = nil
	} else if err == nil {
		lowest = min(lowest, int64(min(hard, math.MaxInt64)))
	}

	if lowest == math.MaxInt64 {
		return 0, err
	}
	return lowest, err
}

// heapShare returns how much of a memory limit the Go runtime may take. The rest is for the program's code and for the kernel.
func heapShare(limit int64) int64 { return limit / 10 * 9 }

// memoryLimit returns how many bytes a member may use, given the container's limit and the Go runtime's heap
// limit. 0 means no limit, as does math.MaxInt64 for heap.
func memoryLimit(container, heap int64) int64 {
	if heap == 0 || heap >= heapShare(math.MaxInt64) {
		return container
	}

	implied := heap / 9 * 10
	if container == 0 {
		return implied
	}
	return min(container, implied)
}

// limitMemory keeps the Go runtime within the container's memory limit, unless GOMEMLIMIT is set, and returns
// this process's memoryLimit. The result is valid even with an error, which explains why the container's
// limit was ignored.
func limitMemory() (int64, error) {
	container, err := containerLimit()
	if container > 0 && os.Getenv(envHeapLimit) == "" {
		debug.SetMemoryLimit(heapShare(container))
	}
	return memoryLimit(container, debug.SetMemoryLimit(-1)), err
}

// shareMemory divides the container's memory limit among the members that this process starts, unless
// GOMEMLIMIT is set.
func shareMemory(members int) error {
	container, _ := containerLimit() // The members log the error.
	if container == 0 || members < 1 || os.Getenv(envHeapLimit) != "" {
		return nil
	}
	return os.Setenv(envHeapLimit, fmt.Sprint(heapShare(container/int64(members))))
}
