//go:build !linux

package gauge

import (
	"errors"
	"time"
)

// CPUTime always fails, because it is only implemented for Linux.
func CPUTime(int) (time.Duration, error) { return 0, errors.ErrUnsupported }
