package ops

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestMovement_EndsIfEveryAttemptFails(t *testing.T) {
	var m movement
	for attempt := range 10 {
		for _, bytes := range []int64{10, 20, 30} {
			if got, want := m.advance(api.Progress{Step: 2, Bytes: bytes}), attempt <= mostRestarts; got != want {
				t.Errorf("attempt %d has moved at %d bytes: %t, want %t", attempt, bytes, got, want)
			}
		}
	}

	if !m.advance(api.Progress{Step: 2, Bytes: 40}) || !m.advance(api.Progress{Step: 3, Bytes: 40}) {
		t.Error("an attempt that comes further than all before has not moved")
	}
}
