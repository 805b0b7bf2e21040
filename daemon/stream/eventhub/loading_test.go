package events_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/events"
	"github.com/tidaldb/tidal/daemon/events/eventstest"
)

// A hub that cannot log in to its source must not claim that it is reading it.
func TestHub_SaysWhyItHasNotLoaded(t *testing.T) {
	t.Parallel()
	h := events.New(events.Options{
		State:  func() (events.State, error) { return eventstest.New(1), nil },
		Source: true, SourceError: func() string { return "wrong password" },
	})
	if _, err := h.All(); err == nil || !strings.Contains(err.Error(), "wrong password") {
		t.Errorf("got %v, want the error of the source", err)
	}
}
