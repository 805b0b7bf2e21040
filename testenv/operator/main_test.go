//go:build full || soak

package operator

import (
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	// At its usual pace, the collector takes a quarter of the processor time. The limit is twice what five members and their disks
	// hold after an import.
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(3 << 30)
	m.Run()
}
