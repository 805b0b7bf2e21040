//go:build full || soak

package operator

import (
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	// Whole members with their disks live in this process. At its usual pace, the collector takes a quarter of the processor time.
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(2 << 30)
	m.Run()
}
