package vitals

import (
	"fmt"
	"os"
	"runtime/metrics"
)

// memoryBytes returns the resident memory of the process. Without procfs, as on macOS, it returns the memory that the Go
// runtime has mapped and not released.
func memoryBytes() uint64 {
	if statm, err := os.ReadFile("/proc/self/statm"); err == nil {
		var size, resident uint64
		if _, err := fmt.Sscan(string(statm), &size, &resident); err == nil {
			return resident * uint64(os.Getpagesize())
		}
	}
	classes := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(classes)
	return classes[0].Value.Uint64() - classes[1].Value.Uint64()
}
