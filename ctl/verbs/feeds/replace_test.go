package feeds

import (
	"reflect"
	"slices"
	"strings"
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

func TestUpdatedSettings_KeepsWhatTheFlagsDoNotName(t *testing.T) {
	now := api.FeedSettings{
		Collections: []string{"a"}, Kinds: []string{"item"}, Item: "i", Prefix: "p", User: "u", Part: "2/4",
		Mode: api.ModeLowLatency, HoldOnSchema: true, Paused: true,
	}
	given := api.FeedSettings{
		Collections: []string{"b"}, Kinds: []string{"signal"}, Item: "j", Prefix: "q", User: "v", Part: "3/4", Mode: api.ModeThroughput,
	}
	named := func(flags ...string) func(string) bool {
		return func(flag string) bool { return slices.Contains(flags, flag) }
	}
	filters := []string{"collection", "kind", "item", "prefix", "user", "part"}

	want := now
	want.Consumers = []string{"indexer"}
	got, err := updatedSettings(now, api.FeedSettings{Consumers: want.Consumers}, named("consumer"), false)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("with --consumer: got %+v, %v, want %+v", got, err, want)
	}

	want = given
	want.Paused = true
	got, err = updatedSettings(now, given, named(append(filters, "mode", "hold-on-schema")...), false)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("with every flag: got %+v, %v, want %+v", got, err, want)
	}

	got, err = updatedSettings(now, api.FeedSettings{}, named(), true)
	if err != nil || !reflect.DeepEqual(got, api.FeedSettings{Paused: true}) {
		t.Errorf("with --replace: got %+v, %v, want only the pause", got, err)
	}

	for _, flag := range filters {
		_, err := updatedSettings(now, api.FeedSettings{}, named(flag), false)
		if err == nil || !strings.Contains(err.Error(), "would remove --"+flag) {
			t.Errorf("with an empty --%s: got %v, want a refusal", flag, err)
		}
	}
}
