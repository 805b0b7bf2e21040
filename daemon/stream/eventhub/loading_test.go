package eventhub_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/stream/eventhub"
	"github.com/tidaldb/tidal/daemon/stream/eventhub/eventstest"
)

// A hub that cannot log in to its source must not claim that it is reading it.
func TestHub_SaysWhyItHasNotLoaded(t *testing.T) {
	t.Parallel()
	h := eventhub.New(eventhub.Options{
		State:  func() (eventhub.State, error) { return eventstest.New(1), nil },
		Source: true, SourceError: func() string { return "wrong password" },
	})
	if _, err := h.All(); err == nil || !strings.Contains(err.Error(), "wrong password") {
		t.Errorf("got %v, want the error of the source", err)
	}
}
