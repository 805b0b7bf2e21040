package apply

import (
	"fmt"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

func catalogue(collection string, items, changed int) (records []command.Record) {
	for i := range items {
		price := 10
		if i < changed {
			price++
		}
		records = append(records, command.Item{Collection: collection, ID: fmt.Sprint(i), Attrs: fmt.Appendf(nil, `{"price":%d,"title":"%100d"}`, price, i)})
	}
	return records
}

func TestIndexing_SkipsUnchangedItems(t *testing.T) {
	t.Parallel()
	for features, want := range map[ident.Capabilities]uint64{ident.Supported: 15, ident.Supported &^ ident.CapChanges: 300} {
		g := newGroup(t)
		g.activate(t, features)
		g.write(catalogue("", 300, 0)...)
		g.settle()
		g.write(catalogue("", 300, 15)...)
		if got := g.unindexed(); got != want {
			t.Errorf("with %s, %d items are pending, want %d", features, got, want)
		}
		g.close()
	}
}

func TestIndexing_ServesCollectionsInTurn(t *testing.T) {
	t.Parallel()
	g := newCurrentGroup(t)
	defer g.close()
	g.write(command.Collection{Name: "small", Schema: entity.DefaultCollection().Schema})
	g.write(catalogue("", 3000, 0)...)
	g.write(catalogue("small", 200, 0)...)

	small := g.m.indexes[g.m.collections["small"].ID]
	for small.Pending > 0 {
		g.write(command.Index{Most: 16})
	}
	if passed := 3000 - g.unindexed(); passed < 50 || passed > 800 {
		t.Errorf("%d items of the large collection were indexed beside 200 of the small one", passed)
	}
}
