package testenv

import (
	"runtime/debug"
	"slices"
	"strings"
)

// These are variables rather than constants behind build constraints, so that this package compiles
// identically under every tag. Switching tags then only relinks the tests that import it, instead of
// recompiling them.
var (
	// Soak reports whether the soak build tag is set.
	Soak = builtWithTag("soak")

	// Full reports whether the full build tag is set. The soak tag implies it.
	Full = Soak || builtWithTag("full")
)

// builtWithTag reports whether the binary was built with tag. It panics if there is no build information,
// because CI would otherwise skip tests silently.
func builtWithTag(tag string) bool {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		panic("testenv: the program does not record its build tags")
	}

	for _, setting := range info.Settings {
		if setting.Key == "-tags" {
			return slices.Contains(strings.Split(setting.Value, ","), tag)
		}
	}
	return false
}
