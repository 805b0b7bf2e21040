package api

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestTombstone_ToldAndNotifiedAreOneJSONField(t *testing.T) {
	for _, in := range []Tombstone{{ID: "3"}, {ID: "3", Told: true}, {ID: "3", Notified: true}} {
		text, err := json.Marshal(in)
		if err != nil || strings.Count(strings.ToLower(string(text)), "told") != 1 {
			t.Fatalf("%+v is encoded as %s, %v", in, text, err)
		}
		var out Tombstone
		set := in.Told || in.Notified
		if err := json.Unmarshal(text, &out); err != nil || out != (Tombstone{ID: "3", Told: set, Notified: set}) {
			t.Errorf("%s is decoded as %+v, %v", text, out, err)
		}
	}
}
