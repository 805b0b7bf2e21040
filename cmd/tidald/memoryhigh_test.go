package main

import (
	"math"
	"testing"
	"testing/fstest"
)

func TestMemoryHigh_IsTheLowestOfTheHierarchy(t *testing.T) {
	t.Parallel()
	const (
		service = "0::/system.slice/tidald.service\n"
		whole   = "25 1 8:1 / / rw - ext4 /dev/sda1 rw\n30 20 0:26 / /sys/fs/cgroup rw,nosuid shared:9 - cgroup2 cgroup2 rw\n"
		part    = "30 20 0:26 /system.slice /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n"
	)
	for name, c := range map[string]struct {
		cgroup, mounts string
		high           map[string]string // by the directory below /sys/fs/cgroup
		want           int64
	}{
		"of the unit":              {service, whole, map[string]string{"system.slice/tidald.service/": "512\n", "system.slice/": "max\n"}, 512},
		"of its slice":             {service, whole, map[string]string{"system.slice/tidald.service/": "512\n", "system.slice/": "256\n"}, 256},
		"of another unit":          {service, whole, map[string]string{"system.slice/other.service/": "512\n"}, math.MaxInt64},
		"of a container":           {"0::/\n", whole, map[string]string{"": "512\n"}, 512},
		"below a mounted part":     {service, part, map[string]string{"tidald.service/": "512\n"}, 512},
		"beside a mounted part":    {"0::/system.slice2/tidald.service\n", part, map[string]string{"": "512\n"}, math.MaxInt64},
		"with cgroup v1 alone":     {"4:memory:/\n", whole, map[string]string{"": "512\n"}, math.MaxInt64},
		"on a system without proc": {"", "", nil, math.MaxInt64},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.cgroup)}, "proc/self/mountinfo": {Data: []byte(c.mounts)}}
		for dir, text := range c.high {
			root["sys/fs/cgroup/"+dir+"memory.high"] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := memoryHigh(root); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
