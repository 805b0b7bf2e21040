package ops

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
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

func TestProgress_DoesNotStartOverWhileTheReplicaReopens(t *testing.T) {
	installing := progress(lifecycle.Status{Reseed: &lifecycle.ReseedStatus{Phase: lifecycle.PhaseInstall}}, api.Progress{})
	if got := progress(lifecycle.Status{Closed: true}, installing); got.Step != 4 || got.Phase != "install" {
		t.Errorf("after the install, the progress is %+v, want phase 4", got)
	}

	retrying := lifecycle.Status{Reseed: &lifecycle.ReseedStatus{Phase: lifecycle.PhaseFindSource}}
	if got := progress(retrying, installing); got.Step != 1 {
		t.Errorf("a new attempt has the progress %+v, want phase 1", got)
	}
}
