package testenv

import (
	"os"
	"time"
)

// Budget returns how long a wait for real processes may take. It only ends a test that would hang. TIDAL_TEST_BUDGET sets another
// duration on a slow machine.
func Budget() time.Duration {
	if d, err := time.ParseDuration(os.Getenv("TIDAL_TEST_BUDGET")); err == nil && d > 0 {
		return d
	}
	return time.Minute
}

// Poll calls try at once, and then once in each interval, until it returns nil. If an attempt that began after limit fails too,
// Poll returns its error. So neither a slow attempt nor a machine that stalls fails a test whose condition has become true meanwhile.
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
