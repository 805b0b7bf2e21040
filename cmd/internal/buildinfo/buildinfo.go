// Package buildinfo determines the version that tidald and tidalctl report.
package buildinfo

import (
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// Unreleased is the version of a program for which neither the linker nor the go command recorded one.
const Unreleased = "dev"

// Read returns the version of the running program. linked is the value of main.version, which a release sets. If it is
// Unreleased, Read uses the version of the module, which go install records. Commit is empty unless the program was
// built in a Git checkout.
func Read(linked string) api.VersionInfo {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	return describe(linked, info)
}

func describe(linked string, info *debug.BuildInfo) api.VersionInfo {
	v := api.VersionInfo{Version: linked, Go: runtime.Version()}
	// A release reports its version without the "v" of its tag, and --expect-version compares the text.
	if module, ok := strings.CutPrefix(info.Main.Version, "v"); ok && linked == Unreleased {
		v.Version = module
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			v.Commit = s.Value
		}
	}
	return v
}
