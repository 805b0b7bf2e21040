package status

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/transport/peer"
)

func TestOneWayPeers_CountsWhileThePeerMakesContact(t *testing.T) {
	var tracked oneWayPeers
	for _, step := range []struct {
		name         string
		now, contact int64 // in seconds
		connected    bool
		wantMS       int64
	}{
		{"it stops", 0, 0, false, 0},
		{"it stays down", 70, 0, false, 0},
		{"it returns behind a firewall", 100, 100, false, 0},
		{"it keeps making contact", 180, 179, false, 80_000},
		{"the firewall opens", 181, 181, true, 0},
	} {
		peers := []peer.PeerStatus{{Peer: peer.Peer{ID: 2}, Connected: step.connected, LastContact: time.Unix(step.contact, 0)}}
		if got := tracked.observe(time.Unix(step.now, 0), peers, nil)["2"]; got != step.wantMS {
			t.Errorf("%s: got %d ms, want %d", step.name, got, step.wantMS)
		}
	}
}
