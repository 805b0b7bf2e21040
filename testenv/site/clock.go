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

// clock is the time of the site's programs. The zero clock is that of the machine.
//
// A wrong wall clock would not age a cluster: timers and the time of the log run with the monotonic clock. The fake time of
// testing/synctest would play each of a year's heartbeats. So the programs are linked with testdata/clock, which adds a shared
// counter to both clocks of the Go runtime, as libfaketime does for C. When the counter grows, all timers that are due fire once.
//
// The test process and the kernel keep the real time. Files therefore look older than they are, so that a prune does not spare
// unused files for a day.
type clock struct {
	seconds *atomic.Int64 // in memory that the programs share
}

func (c clock) skip(d time.Duration) { c.seconds.Add(int64(d / time.Second)) }

func (c clock) now() time.Time {
	if c.seconds == nil {
		return time.Now()
	}
	return time.Now().Add(time.Duration(c.seconds.Load()) * time.Second)
}

// shareClock creates the counter beside the programs, and returns the flags of `go build` that make them read it.
// The overlay adds files only to the main packages, so all other packages come from the build cache.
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
