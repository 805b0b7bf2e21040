package changefeed

import (
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

func TestJoinUsers_EachItemKeepsItsTimeAndMeaning(t *testing.T) {
	dislike, _ := entity.ParseMeaning("dislike")
	user := []byte("user")
	got := joinUsers(change.Page{Pairs: []change.Pair{
		{Key: user, Items: []string{"disliked"}, Details: []change.Detail{{At: 3, Meaning: dislike}}, AsOf: 9},
		{Key: user, Items: []string{"untimed"}, AsOf: 8},
		{Key: user, Items: []string{"liked"}, Details: []change.Detail{{At: 5}}, AsOf: 9},
	}}).Pairs
	items, details := []string{"untimed", "disliked", "liked"}, []change.Detail{{}, {At: 3, Meaning: dislike}, {At: 5}}
	if len(got) != 1 || !slices.Equal(got[0].Items, items) || !slices.Equal(got[0].Details, details) || got[0].AsOf != 8 {
		t.Errorf("got %+v, want %v with %v as of 8", got, items, details)
	}
}
