package testenv

import (
	"runtime"
	"testing"
)

// NeedsLinux skips a test on other systems. feature names the part of Linux that the test uses, such as "/proc".
func NeedsLinux(t testing.TB, feature string) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skipf("the test needs Linux for %s", feature)
	}
}
