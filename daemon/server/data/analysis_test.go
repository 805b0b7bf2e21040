package data

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query"
)

func TestSearch_StaysWholeWhileTheLanguageOfAnalysis2Changes(t *testing.T) {
	t.Parallel()
	x := newTwins(t, 2)
	defer x.close()
	x.entry(command.EncodeFeature(ident.Eager))
	schema := entity.DefaultCollection().Schema
	schema.NameAnalysis(text.Version2)
	x.declare(schema)
	x.loadBatch("knitted socks", 3)
	x.index()

	schema.Search = &entity.Search{Language: text.NoLanguage}
	x.declare(schema)
	x.loadBatch("mug", 8) // A copy takes the settings over with its next write.
	for _, collection := range []string{"whole", "parts"} {
		found := pairOf(x).search(t, query.SearchRequest{Collection: collection, Text: "knitting socks", NoTypos: true, AllWords: true})
		if *found.Matches != 3 || found.Indexing == nil {
			t.Errorf("%s: %d matches, and indexing is %v; want 3 while items are pending", collection, *found.Matches, found.Indexing)
		}
	}
}
