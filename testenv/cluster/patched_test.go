//go:build soak

package cluster

import (
	"testing"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/mutants"
)

// patchedBinary builds tidald with testdata/NAME.patch applied: a variant that only a test needs.
func patchedBinary(t testing.TB, name string) string {
	t.Helper()
	overlay, err := mutants.Overlay("../..", "testdata/"+name+".patch", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	path, err := testenv.Build("../..", t.TempDir(), "tidald", "-overlay", overlay)
	if err != nil {
		t.Fatal(err)
	}
	return path
}
