package data

import (
	"errors"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// searching returns a collection record that searches the given attributes.
func searching(id entity.CollectionID, version uint64, attributes ...string) entity.Collection {
	search := &entity.Search{}
	for _, name := range attributes {
		search.Fields = append(search.Fields, entity.SearchField{Name: name})
	}
	return entity.Collection{ID: id, Version: version, Schema: entity.Schema{Search: search}}
}

func TestCheckSettings(t *testing.T) {
	t.Parallel()
	current := searching(2, 20, "title")
	widened := searching(2, 30, "title", "supplier")
	formerlyWide := searching(2, 10, "title", "supplier")
	harmless := searching(2, 30, "title")
	predecessor := searching(1, 5, "supplier")
	successor := searching(3, 30, "title")

	token := query.Scope{SomeAttributes: true}
	plain := ShardQuery{CollectionID: 2, Version: 20, Words: new("lamp")}
	scoped := ShardQuery{CollectionID: 2, Version: 20, Words: new("lamp"), Scope: token, Shows: []string{"title"}}
	idsOnly := ShardQuery{CollectionID: 2, Version: 20, Words: new("lamp"), Scope: token}
	listing := ShardQuery{CollectionID: 2, Version: 20, Search: &query.SearchRequest{}, Scope: token, Shows: []string{"title"}}
	unnamed := ShardQuery{Words: new("lamp"), Scope: token}
	snapshot := ShardQuery{Range: &change.Range{}}

	for name, tc := range map[string]struct {
		q            ShardQuery
		own, indexed entity.Collection
		differs      bool
		err          error
	}{
		"all agree":                            {q: scoped, own: current, indexed: current},
		"the holder searches more":             {q: scoped, own: widened, indexed: current, err: errHiddenWords},
		"the index is ahead of its holder":     {q: scoped, own: current, indexed: widened, err: errHiddenWords},
		"the index still has removed words":    {q: scoped, own: current, indexed: formerlyWide, err: errHiddenWords},
		"the holder has missed the removal":    {q: scoped, own: formerlyWide, indexed: formerlyWide, err: errHiddenWords},
		"a harmless change":                    {q: scoped, own: harmless, indexed: current, differs: true},
		"a token that sees no attribute":       {q: idsOnly, own: current, indexed: current, err: errHiddenWords},
		"a token's read without words":         {q: listing, own: widened, indexed: widened},
		"an ordinary search during a change":   {q: plain, own: widened, indexed: widened, differs: true},
		"the holder has the successor":         {q: listing, own: successor, indexed: successor, err: errOtherCollection},
		"the holder has the predecessor":       {q: plain, own: predecessor, indexed: predecessor, err: errOtherCollection},
		"only the replica has the successor":   {q: plain, own: current, indexed: successor, err: errOtherCollection},
		"only the replica has the predecessor": {q: scoped, own: current, indexed: predecessor},
		"a query without the id":               {q: unnamed, own: current, indexed: current, err: errOtherCollection},
		"a snapshot, whose keys have the id":   {q: snapshot, own: current, indexed: current},
	} {
		differs, err := checkSettings(&tc.q, &tc.own, &tc.indexed)
		if differs != tc.differs || !errors.Is(err, tc.err) {
			t.Errorf("%s: got %t, %v; want %t, %v", name, differs, err, tc.differs, tc.err)
		}
	}
}

func TestShardQuery_ReadsWords(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		q    ShardQuery
		want bool
	}{
		"statistics of a text":     {ShardQuery{Words: new("lamp")}, true},
		"a search":                 {ShardQuery{Search: &query.SearchRequest{Text: "lamp"}}, true},
		"document frequencies":     {ShardQuery{Terms: []string{"lamp"}}, true},
		"the words of seed items":  {ShardQuery{Traits: []string{"p1"}}, true},
		"a cold start":             {ShardQuery{Resemble: &query.ResembleRequest{}}, true},
		"a cold start by vectors":  {ShardQuery{Resemble: &query.ResembleRequest{NoWords: true}}, false},
		"the item count":           {ShardQuery{Words: new("")}, false},
		"a search with no words":   {ShardQuery{Search: &query.SearchRequest{}}, false},
		"a feed by its popularity": {ShardQuery{Feed: &query.FeedRequest{}}, false},
	} {
		if got := tc.q.readsWords(); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
