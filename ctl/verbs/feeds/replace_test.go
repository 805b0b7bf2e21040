package feeds

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestDroppedSettings_NamesWhatTheNewSettingsLack(t *testing.T) {
	now := api.FeedSettings{Collections: []string{"a", "b"}, Kinds: []string{"item"}, Part: "2/4", Mode: api.ModeThroughput, HoldOnSchema: true}
	next := api.FeedSettings{Kinds: []string{"signal"}, Consumers: []string{"key"}}

	if got, want := droppedSettings(now, next), "--collection a,b --part 2/4 --hold-on-schema"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := droppedSettings(now, now); got != "" {
		t.Errorf("the same settings drop %q", got)
	}
}
