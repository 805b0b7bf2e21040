package status

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/journal"
)

func TestSelf_EventNamesTheKeyOnce(t *testing.T) {
	t.Parallel()
	for _, f := range []journal.Fact{journal.RequestRefused{Key: "reader"}, journal.DataDownloaded{Key: "reader"}, journal.Heartbeat{}} {
		e := new(Self).event(journal.Event{Fact: f, KeyName: "reader"})
		if strings.Count(e.Text, "reader") != 1 || e.KeyName != "reader" {
			t.Errorf("%s: the text is %q and the key %q, want reader once in each", e.Kind, e.Text, e.KeyName)
		}
	}
}
