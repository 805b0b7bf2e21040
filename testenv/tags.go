package testenv

import (
	"runtime/debug"
	"slices"
	"strings"
)

// These are variables, and not constants in files with build constraints, so that this package compiles to the same code with every
// tag. A change of the tag then only links the tests again, instead of compiling every test that imports the package.
var (
	// Soak reports whether the tests were built with the tag soak.
	Soak = builtWithTag("soak")

	// Full reports whether the tests were built with the tag full, or with the tag soak, which includes it.
	Full = Soak || builtWithTag("full")
)

// builtWithTag panics if the program has no build information, because CI would otherwise skip tests without notice.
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
