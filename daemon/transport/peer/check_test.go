package peer

import (
	"errors"
	"testing"
	"time"
)

func TestNetwork_Check(t *testing.T) {
	a, b := startMember(t, 1, anyPort), startMember(t, 2, anyPort)
	if width, err := a.Check(testContext(t), b.addr, 0); err != nil || width != 0 {
		t.Errorf("without padding: %g bytes a second, %v", width, err)
	}
	if width, err := a.Check(testContext(t), b.addr, 1<<20); err != nil || width <= 0 {
		t.Errorf("with padding: %g bytes a second, %v", width, err)
	}

	b.stop()
	_, err := a.Check(testContext(t), b.addr, 0)
	if failed, ok := errors.AsType[*ConnectError](err); !ok || failed.Failure != FailureRefused {
		t.Errorf("of a member that has stopped: %v", err)
	}
}

func TestBandwidth_DoesNotMeasureTheDistance(t *testing.T) {
	const padding = 60_000
	for _, roundTrip := range []time.Duration{time.Millisecond, 80 * time.Millisecond, 300 * time.Millisecond} {
		if wide := bandwidth(padding, roundTrip+time.Millisecond, roundTrip); wide < 100*padding {
			t.Errorf("at a distance of %s, a wide link carries %.0f bytes a second", roundTrip, wide)
		}
		if thin := bandwidth(padding, roundTrip+time.Second, roundTrip); thin < padding || thin > 1.2*padding {
			t.Errorf("at a distance of %s, a link of %d bytes a second carries %.0f", roundTrip, padding, thin)
		}
	}
}
