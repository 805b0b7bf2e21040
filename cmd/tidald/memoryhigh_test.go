package main

import (
	"math"
	"testing"
	"testing/fstest"

	"github.com/moby/sys/mountinfo"
)

func TestMemoryHigh_IsTheLowestOfTheHierarchy(t *testing.T) {
	t.Parallel()
	const (
		service = "0::/system.slice/tidald.service\n"
		whole   = "/"
		part    = "/system.slice"
	)
	for name, c := range map[string]struct {
		cgroup, mounted string
		high            map[string]string // by the directory below /sys/fs/cgroup
		want            int64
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
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.cgroup)}}
		for dir, text := range c.high {
			root["sys/fs/cgroup/"+dir+"memory.high"] = &fstest.MapFile{Data: []byte(text)}
		}
		mounts := []*mountinfo.Info{{Root: c.mounted, Mountpoint: "/sys/fs/cgroup"}}
		if got := memoryHigh(root, mounts); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
