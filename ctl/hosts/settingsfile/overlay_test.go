package settingsfile

import (
	"reflect"
	"strings"
	"testing"
)

func TestOverlay(t *testing.T) {
	t.Parallel()
	const text = "shards:\n  copies: 3\ndrills: {enabled: true}\n"
	for name, c := range map[string]struct{ over, want, changed string }{
		"the same values":    {"shards: {copies: 3}", text, ""},
		"another value":      {"shards: {copies: 2}", "{shards: {copies: 2}, drills: {enabled: true}}", "shards.copies"},
		"more in a block":    {"shards: {count: 8}", "{shards: {copies: 3, count: 8}, drills: {enabled: true}}", "shards.count"},
		"a name with a dot":  {"auth: {rates: {shop.eu: 5}}", text + "auth: {rates: {shop.eu: 5}}", "auth.rates.shop.eu"},
		"a list":             {"http:\n  cors_origins:\n  - a\n  - b", text + "http: {cors_origins: [a, b]}", "http.cors_origins"},
		"blocks without any": {"shards:\ndrills: {}", text, ""},
	} {
		joined, changed, err := Overlay([]byte(text), []byte(c.over))
		got, _ := values(joined)
		want, _ := values([]byte(c.want))
		if err != nil || !reflect.DeepEqual(got, want) || strings.Join(changed, " ") != c.changed {
			t.Errorf("%s: %q has changed, error %v:\n%s", name, changed, err, joined)
		}
	}

	if _, _, err := Overlay([]byte(text), []byte("- a list")); err == nil {
		t.Error("a list is taken for settings")
	}
}
