package member

import (
	"testing"
	"time"
)

func TestIndexStep_GivesWayToClients(t *testing.T) {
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
		if got := indexStep(c.quiet, c.commit); got != c.want {
			t.Errorf("%s: %d items, want %d", c.name, got, c.want)
		}
	}
}
