package command

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

func TestOnlyDeletes(t *testing.T) {
	t.Parallel()
	deletion := EncodeWrite(Write{Records: []Record{Delete{ID: "a"}}})
	for name, c := range map[string]struct {
		records []Record
		want    bool
	}{
		"items and users":     {[]Record{Delete{ID: "a"}, DeleteUser{User: "u"}, Keyed{Record: Delete{ID: "b"}}}, true},
		"events and outboxes": {[]Record{EventForget{entity.HubForget{Cluster: "c"}}, EventTrim{entity.HubTrim{History: 1}}, OutboxForget{Before: 1}}, true},
		"an item among them":  {[]Record{Delete{ID: "a"}, Item{ID: "b", Attrs: []byte(`{}`)}}, false},
		"an item shown again": {[]Record{HardNeg{Item: "a", User: "u"}}, false},
	} {
		write := EncodeWrite(Write{Records: c.records})
		if got := OnlyDeletes(write); got != c.want {
			t.Errorf("%s: only deletes: %t", name, got)
		}
		if got := AddsData(EncodeWrites(1, [][]byte{deletion, write})); got == c.want {
			t.Errorf("%s: an entry with it adds data: %t", name, got)
		}
	}
	if AddsData(nil) || AddsData(EncodeCheck(0)) || !AddsData([]byte{0xff, 1}) {
		t.Error("an entry without writes adds data, or an unknown one does not")
	}
}
