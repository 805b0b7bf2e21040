package lifecycle

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// If a peer refuses a member whose replica is closed for an install, the replica is not opened again, not even after
// a restart.
func TestRefused_HoldsForAReplicaThatIsClosed(t *testing.T) {
	t.Parallel()
	l := newLone(t)
	if _, err := l.closeReplica(nil); err != nil {
		t.Fatal(err)
	}
	l.Refused(2, &peer.Refusal{Reason: peer.ReasonAmnesia, Detail: "it remembers more"})
	l.Open(nil)
	if c := l.quarantined(); c != CauseAmnesia {
		t.Errorf("opened after it was refused: quarantine %q, want %q", c, CauseAmnesia)
	}
	if r, ok, err := l.Maintainer.files.Reseed(); err != nil || !ok || r.Reason != string(CauseAmnesia) {
		t.Errorf("decided %+v, %t, %v", r, ok, err)
	}
	l.restart()
	if c := l.quarantined(); c != CauseAmnesia {
		t.Errorf("after a start: quarantine %q, want %q", c, CauseAmnesia)
	}
}
