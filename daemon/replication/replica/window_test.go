package replica

import (
	"testing"
	"time"
)

func TestApplySpeed_FollowsTheApplier(t *testing.T) {
	var s applySpeed
	// Each phase applies entries of half a window for ten seconds, as a leader under a flood does.
	for _, bytesPerSecond := range []float64{4e6, 4e5, 2e7, 1e4, 4e6} {
		for elapsed := time.Duration(0); elapsed < 10*time.Second; {
			entry := s.windowBytes() / 2
			took := time.Duration(float64(entry) / bytesPerSecond * float64(time.Second))
			s.note(uint64(entry), took)
			elapsed += took
		}

		want := max(bytesPerSecond*windowTime.Seconds(), leastWindow)
		if got := float64(s.windowBytes()); got < want*0.9 || got > want*1.1 {
			t.Errorf("at %.0f bytes a second, the window is %.0f bytes, want %.0f", bytesPerSecond, got, want)
		}
	}
}

func TestApplySpeed_DoesNotTrustOneSmallEntry(t *testing.T) {
	var s applySpeed
	for _, bytes := range []uint64{0, 1000} {
		s.note(bytes, 0)
		if got := s.windowBytes(); got != leastWindow {
			t.Errorf("after %d bytes in no time, the window is %d bytes, want %d", bytes, got, leastWindow)
		}
	}
}
