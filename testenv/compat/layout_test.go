//go:build soak

package compat

import (
	"path"
	"path/filepath"
	"testing"
)

// packageIn returns the directory that one of this tree's packages in daemon has in another tree. Up to 0.8.0, the
// packages were directly in daemon, apart from filter/column. The test fails if tree has no such package.
func packageIn(t *testing.T, tree, pkg string) string {
	t.Helper()
	for _, dir := range []string{pkg, path.Join("daemon", path.Base(pkg)), path.Join("daemon/filter", path.Base(pkg))} {
		if files, _ := filepath.Glob(filepath.Join(tree, dir, "*.go")); len(files) > 0 {
			return dir
		}
	}

	t.Fatalf("%s has no package %s", tree, pkg)
	return ""
}
