package snapshot

import (
	"testing"
	"time"
)

func TestFollowed_IsTheSlowerBackupUntilItFallsSilent(t *testing.T) {
	now := time.Unix(1, 0)
	s := &Stager{opts: StagerOptions{PinAge: time.Hour, Now: func() time.Time { return now }}}
	for _, step := range []struct {
		wait         time.Duration
		follow, want uint64
	}{{0, 0, 0}, {0, 50, 50}, {time.Second, 10, 10}, {time.Second, 60, 10}, {followedFor, 70, 70}, {time.Hour, 0, 0}} {
		now = now.Add(step.wait)
		if step.follow > 0 {
			s.Follow(step.follow)
		}
		if got := s.Followed(); got != step.want {
			t.Errorf("after %+v, Followed = %d", step, got)
		}
	}
}
