package peer

import (
	"errors"
	"testing"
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
