package site

import (
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

// clock controls the time seen by the site's programs. The zero value uses the system clock.
//
// Changing the wall clock would not age a cluster, because timers and log time use the monotonic clock, and
// testing/synctest would have to run a year's worth of heartbeats. Instead, the programs are linked with
// testdata/clock, which adds a shared offset to both of the Go runtime's clocks, much as libfaketime does for
// C. When the offset grows, every overdue timer fires once.
//
// The test process and the kernel stay on real time. Files therefore look older than they are, so pruning
// does not give unused files the usual one-day grace period.
type clock struct {
	seconds *atomic.Int64 // clock offset, in shared memory
}

func (c clock) skip(d time.Duration) { c.seconds.Add(int64(d / time.Second)) }

func (c clock) now() time.Time {
	if c.seconds == nil {
		return time.Now()
	}
	return time.Now().Add(time.Duration(c.seconds.Load()) * time.Second)
}

// shareClock creates the shared offset file next to the binaries, and returns the `go build` flags that make
// them use it. The overlay only adds files to the main packages, so everything else comes from the build
// cache.
func (s *site) shareClock() []string {
	if runtime.GOARCH != "amd64" {
		s.t.Skip("the clock of the site is written for amd64")
	}

	const counterBytes = 8
	file, err := os.Create(filepath.Join(s.programs, "clock"))
	s.must(err)
	s.must(file.Truncate(counterBytes))
	shared, err := syscall.Mmap(int(file.Fd()), 0, counterBytes, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	s.must(err)
	s.must(file.Close())
	// The page stays mapped, because a TLS handshake that has outlived its request may still read the time.
	s.clock.seconds = (*atomic.Int64)(unsafe.Pointer(&shared[0]))

	added := map[string]string{}
	for _, name := range []string{"clock.go", "clock_amd64.s"} {
		source, err := filepath.Abs(filepath.Join("testdata", "clock", name))
		s.must(err)
		added["cmd/tidald/site"+name] = source
		added["cmd/tidalctl/site"+name] = source
	}
	overlay, err := json.Marshal(map[string]any{"Replace": added})
	s.must(err)
	s.writeFile("overlay.json", string(overlay))

	return []string{"-overlay", s.path("overlay.json"), "-ldflags=-w -checklinkname=0"}
}
