package state

import (
	"testing"
	"time"
)

func TestBackground_PausesUnlessWorkIsUrgent(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for _, c := range []struct {
		name                      string
		situation                 func(*background)
		worked, flush, compaction time.Duration
	}{
		{"nothing is urgent", func(*background) {}, ms, 4 * ms, 4 * ms},
		{"the process was stopped", func(*background) {}, time.Hour, maxPause, maxPause},
		{"a call waits", func(bg *background) { bg.hurry() }, ms, 0, 0},
		{"a call has waited", func(bg *background) { bg.hurry()() }, ms, 4 * ms, 4 * ms},
		{"the next layer fills", func(bg *background) { bg.unflushed.Store(flushBytes / 2) }, ms, 0, 4 * ms},
		{"many layers", func(bg *background) { bg.sublevels.Store(urgentSublevels) }, ms, 4 * ms, 0},
	} {
		bg := background{limit: flushBytes}
		c.situation(&bg)
		if flush, compaction := bg.pause(false, c.worked), bg.pause(true, c.worked); flush != c.flush || compaction != c.compaction {
			t.Errorf("%s: a flush pauses for %s and a compaction for %s, want %s and %s", c.name, flush, compaction, c.flush, c.compaction)
		}
	}
}

func TestThrottle_SlowsDownBeforeItStops(t *testing.T) {
	t.Parallel()
	if got := throttle(urgentSublevels); got != 0 {
		t.Errorf("flushes wait %s while compactions may still pause", got)
	}
	if half, full := throttle(maxSublevels/2), throttle(maxSublevels); half <= 0 || full <= half || full > 1500*time.Millisecond {
		t.Errorf("flushes wait %s, then %s; want growing waits within half the default quorum timeout", half, full)
	}
	if got := throttle(maxSublevels + 1); got < 24*time.Hour {
		t.Errorf("above the limit, a flush begins after %s", got)
	}
}

func TestLayerLimit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		cache int64
		disk  uint64
		want  int64
	}{
		{1 << 20, 1 << 40, flushBytes}, {defaultCacheBytes, 1 << 40, 32 << 20}, {1 << 40, 1 << 40, mostFlushBytes},
		{1 << 30, 2 << 30, 16 << 20}, {1 << 30, 512 << 20, flushBytes}, {1 << 30, 0, flushBytes},
	} {
		if got := layerLimit(c.cache, c.disk); got != c.want {
			t.Errorf("with a cache of %d bytes on a disk of %d: %d, want %d", c.cache, c.disk, got, c.want)
		}
	}
}
