package lifecycle

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// Digests of data that a member has replaced, or of a replica that was opened again, no longer count.
func TestDigested_DropsOutdatedDigests(t *testing.T) {
	t.Parallel()
	l := newLone(t)
	l.Digested(2, []peer.DigestReport{{Index: 9, Version: 1, Sum: [32]byte{'x'}}})
	if v := l.Verdict(2); v.Index != 9 {
		t.Fatalf("it reported index 9: %+v", v)
	}
	l.Digested(2, nil)
	if v := l.Verdict(2); v.Index != 0 {
		t.Errorf("it reports nothing now: %+v", v)
	}
}
