package testenv

import (
	"flag"
	"testing"
)

// Slow skips the test in a plain `go test ./...`. Use it for tests that build a binary or take a third of a
// second or more. They still run with the full or soak build tag, or when selected with -run, as in CI.
func Slow(t testing.TB) {
	t.Helper()
	if isPlainRun() {
		t.Skip("a slow test: it needs -tags full or -run")
	}
}

// Cases returns how many randomized cases a test should run: all of them whenever [Slow] tests run, and a
// tenth in a plain `go test ./...`.
func Cases(all int) int {
	if isPlainRun() {
		return max(all/10, 1)
	}
	return all
}

func isPlainRun() bool { return !Full && flag.Lookup("test.run").Value.String() == "" }
