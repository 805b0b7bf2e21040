package main

import (
	"io/fs"
	"math"
	"path"
	"strconv"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// memoryHigh returns the lowest memory.high, in bytes, of this process's cgroup and its ancestors, or
// math.MaxInt64 if there is none. The kernel throttles a process above this limit, which is systemd's
// MemoryHigh= and only exists in cgroup v2. root is the root file system, and mounts are
// its cgroup2 mounts.
func memoryHigh(root fs.FS, mounts []*mountinfo.Info) int64 {
	// A file that cannot be read sets no limit. The search for memory.max reports it.
	read := func(name string) string {
		text, _ := fs.ReadFile(root, strings.TrimPrefix(name, "/"))
		return string(text)
	}

	_, own, unified := strings.Cut("\n"+read("/proc/self/cgroup"), "\n0::")
	own, _, _ = strings.Cut(own, "\n")
	if !unified {
		return math.MaxInt64
	}

	lowest := int64(math.MaxInt64)
	for _, mount := range mounts {
		below, visible := strings.CutPrefix(own+"/", strings.TrimSuffix(mount.Root, "/")+"/")
		if !visible {
			continue
		}

		for dir := path.Clean("/" + below); ; dir = path.Dir(dir) {
			text := strings.TrimSpace(read(path.Join(mount.Mountpoint, dir, "memory.high")))
			if high, err := strconv.ParseInt(text, 10, 64); err == nil && high > 0 {
				lowest = min(lowest, high)
			}
			if dir == "/" {
				break
			}
		}
	}
	return lowest
}
