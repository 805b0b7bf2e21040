package member

import (
	"testing"
	"time"
)

func TestIndexPace_GivesWayToClients(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name          string
		quiet, commit time.Duration
		want          uint64
	}{
		{"no client writes", time.Second, time.Millisecond, 256},
		{"the first step", 0, 0, 16},
		{"a client wrote a moment ago", 900 * time.Millisecond, 3 * time.Millisecond, 16},
		{"between regions", 0, 60 * time.Millisecond, 120},
		{"a stalled disk", 0, time.Minute, 256},
	} {
		p := indexPace{commits: [2]time.Duration{c.commit, time.Hour}}
		if got := p.step(c.quiet); got != c.want {
			t.Errorf("%s: %d items, want %d", c.name, got, c.want)
		}
	}
}

// Clients that never stop loading items must not keep the index incomplete, if the members could keep up.
func TestIndexPace_CatchesUpWithASteadyLoad(t *testing.T) {
	t.Parallel()
	var p indexPace
	for _, c := range []struct{ minute, left, want uint64 }{
		{0, 500, 16}, {4, 9000, 16}, {5, 9500, 32}, {10, 9600, 64}, {15, 9000, 64}, {20, 9001, 128}, {25, 9002, 256}, {30, 9003, 256},
	} {
		p.applied(time.Unix(60*int64(c.minute), 0), time.Millisecond, c.left)
		if got := p.step(0); got != c.want {
			t.Errorf("after %d minutes with %d items left, a step has %d items, want %d", c.minute, c.left, got, c.want)
		}
	}
}
