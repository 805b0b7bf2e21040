package state

import "testing"

func TestRoom_KeepsUnwrittenDataInProportion(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	for _, c := range []struct {
		name        string
		free, input int64
		flushAt     int64
		crowded     bool
	}{
		{"an unknown disk", plenty, 1000 * mib, flushBytes, false},
		{"plenty of room", 10_000 * mib, 400 * mib, flushBytes, false},
		{"compactions are far behind", 700 * mib, 400 * mib, flushBytes, true},
		{"the reserve of a small disk", 8 * mib, 2 * mib, mib, false},
		{"and more new tables", 8 * mib, 4 * mib, mib, true},
		{"no room", 0, 0, 2 * measureBytes, true},
	} {
		at := flushAt(flushBytes, c.free)
		if got := crowded(c.free, c.input, at); at != c.flushAt || got != c.crowded {
			t.Errorf("%s: flushed at %d, crowded %t; want %d, %t", c.name, at, got, c.flushAt, c.crowded)
		}
	}
}
