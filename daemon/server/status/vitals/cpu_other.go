//go:build !unix

package vitals

import "time"

// cpuTime returns 0, because CPU time is not available on this platform.
func cpuTime() time.Duration { return 0 }
