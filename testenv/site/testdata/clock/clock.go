// This file and clock_amd64.s are added to tidald and tidalctl by an overlay; see ../../clock.go.

package main

import (
	"os"
	"path/filepath"
	"syscall"
	"unsafe"
)

// These variables are read by clock_amd64.s.
var (
	// siteSkipped points into a file that all processes of the site share. It counts the seconds that have been skipped.
	siteSkipped *int64
	// siteOrigin is subtracted from that count. Its index is CLOCK_REALTIME or CLOCK_MONOTONIC.
	siteOrigin [2]int64
	// siteKernelClock is the address of clock_gettime in the vDSO.
	siteKernelClock uintptr
)

// siteWrapClock makes the runtime read its clocks through the wrapper. It changes nothing if the kernel has no vDSO.
func siteWrapClock()

func init() {
	// A variable could not name the file, because tidalctl starts temporary members without its environment.
	program, err := os.Executable()
	if err != nil {
		panic(err)
	}
	file, err := os.Open(filepath.Join(filepath.Dir(program), "clock"))
	if err != nil {
		panic(err)
	}
	defer func() { _ = file.Close() }()

	shared, err := syscall.Mmap(int(file.Fd()), 0, 8, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		panic(err)
	}
	siteSkipped = (*int64)(unsafe.Pointer(&shared[0]))

	// The runtime has already read the monotonic clock, which must not jump by the time before this process began.
	siteOrigin[1] = *siteSkipped

	siteWrapClock()
	if siteKernelClock == 0 {
		panic("the clock of the site needs a kernel with a vDSO")
	}
}
