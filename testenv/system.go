package testenv

import (
	"runtime"
	"testing"
)

// NeedsLinux skips the test unless it is running on Linux. feature is the Linux feature that it needs, such
// as "/proc".
func NeedsLinux(t testing.TB, feature string) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skipf("the test needs Linux for %s", feature)
	}
}
