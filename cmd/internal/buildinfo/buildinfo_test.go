package buildinfo

import (
	"runtime/debug"
	"testing"
)

func TestDescribe(t *testing.T) {
	for _, c := range []struct{ name, linked, module, want string }{
		{"go install of a tag", Unreleased, "v0.1.0", "0.1.0"},
		{"go install of a commit", Unreleased, "v0.1.1-0.20261225200000-0123456789ab", "0.1.1-0.20261225200000-0123456789ab"},
		{"a tag with local changes", Unreleased, "v0.1.0+dirty", "0.1.0+dirty"},
		{"the linker takes precedence", "0.2.0-rc.1", "v0.1.0", "0.2.0-rc.1"},
		{"go run", Unreleased, "(devel)", Unreleased},
		{"no build information", Unreleased, "", Unreleased},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Version: c.module}, Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: "abc"}}}
		if got := describe(c.linked, info); got.Version != c.want || got.Commit != "abc" {
			t.Errorf("%s: describe = %+v, want version %s and commit abc", c.name, got, c.want)
		}
	}
}
