package progress

import (
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

func TestMonitor_PassesOnEachAnnouncedStopOnce(t *testing.T) {
	t.Parallel()
	var boots []uint64
	m := NewMonitor(Options{OnStopping: func(_ ident.MemberID, boot uint64) { boots = append(boots, boot) }})
	for _, report := range []string{
		``, `{"boot":1}`, `{"boot":1,"stopping":true}`, `{"boot":1,"stopping":true}`, `{"boot":2,"stopping":true}`, `{"boot":3}`, `{"boot":4}`,
	} {
		m.Reported(2, []byte(report), 0)
	}

	if want := []uint64{1, 2}; !slices.Equal(boots, want) {
		t.Errorf("the stops of the boots %v were passed on, want %v", boots, want)
	}
}
