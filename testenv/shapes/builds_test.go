//go:build soak

package shapes

import (
	"testing"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/cluster"
	"github.com/tidaldb/tidal/testenv/compat"
)

const (
	// withoutColumns is the last release that stores no columns, so its writes and deletions are the cheapest.
	withoutColumns = compat.Release030
	// withAllColumns is the release that stores a column for every path.
	withAllColumns = compat.Release040
)

func thisVersion(t testing.TB) Build {
	t.Helper()
	testenv.NeedsLinux(t, "/proc")
	return Build{
		Name:              "this version",
		Daemon:            cluster.Binary(t),
		Ctl:               cluster.Ctl(t),
		descending:        highestFirst,
		longestFacetValue: 1024,
	}
}

func release(t testing.TB, commit string) Build {
	t.Helper()
	b := Build{
		Name:              commit,
		Daemon:            compat.Program(t, commit, "tidald"),
		Ctl:               compat.Program(t, commit, "tidalctl"),
		descending:        reversed,
		longestFacetValue: 128,
	}
	if compat.AtLeast(commit, compat.Release050) {
		b.descending = highestFirst
	}
	return b
}
