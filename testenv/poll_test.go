//go:build full || soak

package testenv

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestPoll(t *testing.T) {
	const (
		limit    = 10 * time.Second
		interval = time.Second
		never    = 1000
	)
	for _, c := range []struct {
		name     string
		failures int
		each     time.Duration // the duration of an attempt
		wantErr  string
		wantTime time.Duration
	}{
		{name: "the first attempt does not wait"},
		{name: "attempts follow the interval", failures: 3, wantTime: 3 * interval},
		{name: "the interval includes the attempt", failures: 3, each: interval / 2, wantTime: 3*interval + interval/2},
		{name: "the last error is returned after the limit", failures: never, wantErr: "attempt 11", wantTime: limit},
		{name: "an attempt that outlasts the limit is repeated", failures: 1, each: 2 * limit, wantTime: 4 * limit},
		{name: "it is repeated only once", failures: never, each: 2 * limit, wantErr: "attempt 2", wantTime: 4 * limit},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				attempts := 0
				err := Poll(limit, interval, func() error {
					time.Sleep(c.each)
					attempts++
					if attempts <= c.failures {
						return fmt.Errorf("attempt %d", attempts)
					}
					return nil
				})

				gotErr := ""
				if err != nil {
					gotErr = err.Error()
				}
				if took := time.Since(start); gotErr != c.wantErr || took != c.wantTime {
					t.Errorf("Poll returned %q after %s, want %q after %s", gotErr, took, c.wantErr, c.wantTime)
				}
			})
		})
	}
}

func TestBudget(t *testing.T) {
	for value, want := range map[string]time.Duration{"": time.Minute, "5m": 5 * time.Minute, "0s": time.Minute, "long": time.Minute} {
		t.Setenv("TIDAL_TEST_BUDGET", value)
		if got := Budget(); got != want {
			t.Errorf("with TIDAL_TEST_BUDGET=%s, the budget is %s, want %s", value, got, want)
		}
	}
}
