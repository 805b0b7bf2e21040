package testenv

import (
	"os"
	"time"
)

// Budget returns the timeout for waiting on real processes. It is generous, because its only purpose is to
// stop a hung test. Set TIDAL_TEST_BUDGET to override it on a slow machine.
func Budget() time.Duration {
	if d, err := time.ParseDuration(os.Getenv("TIDAL_TEST_BUDGET")); err == nil && d > 0 {
		return d
	}
	return time.Minute
}

// Poll calls try immediately and then every interval until it returns nil. It only gives up when an attempt
// that started after limit also fails, and returns that error. That way, a slow attempt or a stalled machine
// cannot fail a test whose condition has become true in the meantime.
func Poll(limit, interval time.Duration, try func() error) error {
	deadline := time.Now().Add(limit)
	ticker := time.NewTicker(interval)
	defer ticker.Stop()

	for {
		isLast := !time.Now().Before(deadline)
		if err := try(); err == nil || isLast {
			return err
		}
		<-ticker.C
	}
}
