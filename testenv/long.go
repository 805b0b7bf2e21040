package testenv

import "testing"

// Long skips a scenario that takes several seconds, unless the tests were built with the tag soak. Every run of CI includes it:
// the stage "scenarios" tests each package that calls Long.
func Long(t testing.TB) {
	t.Helper()
	if !Soak {
		t.Skip("a long scenario: it needs -tags soak")
	}
}
