package repair

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestVerifyNote_OneMember(t *testing.T) {
	t.Parallel()
	got := verifyNote(api.Verified{OK: true, Index: 90, Members: make([]api.VerifiedRow, 1)})
	if want := "the only member has reported its state at index 90; there is no other to compare it with"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
