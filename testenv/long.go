package testenv

import "testing"

// Long marks a test as a long-running scenario, and skips it unless the soak build tag is set. CI's
// "scenarios" stage tests every package that calls Long.
func Long(t testing.TB) {
	t.Helper()
	if !Soak {
		t.Skip("a long scenario: it needs -tags soak")
	}
}
