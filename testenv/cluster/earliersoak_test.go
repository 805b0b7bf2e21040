//go:build soak

package cluster

import (
	"path/filepath"
	"testing"

	"github.com/tidaldb/tidal/testenv/compat"
)

// earlier is the last commit before the engine was divided into packages. What it wrote can be read forever.
const earlier = "797fcf1d055b3df1defe953fd3a668b547b77b77"

// binaryOf builds tidald as it was at a commit.
func binaryOf(t testing.TB, commit string) string {
	t.Helper()
	return compat.Program(t, commit, "tidald")
}

// A cluster that an earlier version made is upgraded member by member while clients write. Nothing is lost, and the
// members have equal data: the audit reads what both versions wrote.
func TestSoak_UpgradeFromAnEarlierCommit(t *testing.T) {
	exe := filepath.Join(t.TempDir(), "tidald")
	install(t, exe, binaryOf(t, earlier))
	c := Start(t, exe, Options{})
	l := NewLedger(c, 4)
	install(t, exe, Binary(t))
	rollingUpgrade(c, l, earlier, func() {})
	c.Audit(l)
}
