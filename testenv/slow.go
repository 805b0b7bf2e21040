package testenv

import (
	"flag"
	"testing"
)

// Slow keeps a test out of the plain `go test ./...`, because it takes about a second or more, or builds a program. The test runs
// with the tag full or soak, and whenever -run selects it, as in CI.
func Slow(t testing.TB) {
	t.Helper()
	if isPlainRun() {
		t.Skip("a slow test: it needs -tags full or -run")
	}
}

// Cases returns how many drawn cases a test checks: all of them wherever [Slow] tests run, and a tenth in the plain `go test ./...`.
func Cases(all int) int {
	if isPlainRun() {
		return max(all/10, 1)
	}
	return all
}

func isPlainRun() bool { return !Full && flag.Lookup("test.run").Value.String() == "" }
