package data

import (
	"encoding/json"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

func jsonBytes(t *testing.T, v any) int {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return len(b)
}

// The response of a member that holds all shards fits into 8 MiB, also if it has a great many
// small items, as the scan for diversity asks for.
func TestLimits_ShardPartsFit(t *testing.T) {
	t.Parallel()
	const responseLimit = 8 << 20
	for _, attrs := range []int{2, 1000, api.MaxItemBytes} {
		hit := query.Hit{Ranked: query.Ranked{ID: "an-item", Score: math.Pi, Version: 1e12, Created: 1e12, Attrs: make([]byte, attrs)}}
		hits, _ := fit(slices.Repeat([]query.Hit{hit}, 50*api.MaxFeedLimit), 0, partBytes/shard.MaxCount, foundBytes)
		if size := shard.MaxCount * jsonBytes(t, ShardPart{Found: &query.SearchResult{Hits: hits}}); size > responseLimit {
			t.Errorf("the response with attributes of %d bytes has %d bytes, limit %d", attrs, size, responseLimit)
		}
	}
}

// The largest search, with a text that JSON escapes throughout and the most terms for each word, is accepted by the member
// that holds a shard.
func TestLimits_ShardQueryFits(t *testing.T) {
	t.Parallel()
	term := query.DictionaryTerm{Term: strings.Repeat("t", api.MaxIDBytes), Weight: math.MaxUint64, Items: math.MaxUint32}
	words := slices.Repeat([][]query.DictionaryTerm{slices.Repeat([]query.DictionaryTerm{term}, 100)}, query.MaxWords)
	q := ShardQuery{
		Tops:   make([]ShardTop, shard.MaxCount),
		Search: &query.SearchRequest{Text: strings.Repeat("<", 64<<10), Vector: make([]byte, 4*api.MaxDimension), Round: query.Round{Common: &query.Statistics{Words: words}}},
	}
	if size := jsonBytes(t, q); size > MaxShardQueryBytes || MaxShardQueryBytes > peer.MaxMessageBytes/2 {
		t.Errorf("the query has %d bytes, its route accepts %d, and a message %d", size, MaxShardQueryBytes, peer.MaxMessageBytes)
	}
}
