package snapshot

import (
	"testing"
	"time"
)

// Each snapshot of a change feed keeps its log until nobody has read it for a while, however many there are.
func TestStager_KeepsWhatFeedsWant(t *testing.T) {
	t.Parallel()
	var s Stager
	now := time.Unix(1, 0)
	s.opts.Now = func() time.Time { return now }
	s.Want(5)
	now = now.Add(wantedFor / 2)
	for i := range uint64(2 * maxWanted) {
		s.Want(100 + i)
	}
	for _, want := range []uint64{5, 100, 0} {
		if have := s.Wanted(); have != want || len(s.mu.wanted) > maxWanted {
			t.Errorf("the log is kept from %d for %d snapshots, want from %d", have, len(s.mu.wanted), want)
		}
		now = now.Add(wantedFor / 2)
	}
}
