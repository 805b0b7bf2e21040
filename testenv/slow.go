package testenv

import (
	"flag"
	"testing"
)

// Slow keeps a test out of the plain `go test ./...`, because it takes about a second or more, or builds a program. The test runs
// with the tag full or soak, as in CI, and whenever -run selects it.
func Slow(t testing.TB) {
	t.Helper()
	selected := flag.Lookup("test.run").Value.String() != ""
	if !Full && !selected {
		t.Skip("a slow test: it needs -tags full or -run")
	}
}
