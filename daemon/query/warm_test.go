package query_test

import (
	"fmt"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/vector/vectortest"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/testenv"
)

func TestWarm_PreloadsEmbeddingsUnlessTheCollectionIsGrowing(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const items, itemsPerWrite, embeddings = 21_000, 1000, 10

	g := newGroup(t, false)
	defer g.close()
	g.add(command.EncodeFeature(ident.CapFinding))
	for first := 0; first < items; first += itemsPerWrite {
		var records []command.Record
		for i := range itemsPerWrite {
			records = append(records, command.Item{ID: fmt.Sprint("i", first+i), Attrs: []byte(`{}`)})
		}
		g.write(records...)
	}
	for i := range embeddings {
		g.write(command.Embedding{Item: fmt.Sprint("i", i), Vector: vectortest.Bytes(vectortest.Unclustered(8, i))})
	}
	g.index(items)

	view := g.store.NewView()
	defer func() { _ = view.Close() }()
	c, err := query.Collection(view, "default")
	if err != nil {
		t.Fatal(err)
	}

	// missesAfterWarming reports whether reading an item's embedding goes to the store.
	missesAfterWarming := func(o query.WarmOptions, item string) (missed bool) {
		for done := false; !done; {
			done, err = query.Warm(view, c, o)
			if err != nil {
				t.Fatal(err)
			}
		}

		read := func(key []byte) ([]byte, bool, error) {
			missed = true
			return view.Get(key)
		}
		_, found, err := columns.GetThrough(view, read, entity.AppendEmbeddingKey(nil, c.ID, item))
		if err != nil || !found {
			t.Fatalf("the embedding of %s: found %t, error %v", item, found, err)
		}
		return missed
	}

	if !missesAfterWarming(query.WarmOptions{Growing: true}, "i0") {
		t.Error("the embeddings were preloaded during a bulk load")
	}
	if missesAfterWarming(query.WarmOptions{}, "i1") {
		t.Error("the embeddings were not preloaded")
	}
}
