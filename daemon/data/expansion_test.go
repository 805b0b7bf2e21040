package data

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

// describedItems returns a replicated and a sharded collection with one item for each description.
func describedItems(t *testing.T, features ident.Capabilities, language string, descriptions []string) *pair {
	x := newTwins(t, 3)
	t.Cleanup(x.close)
	x.entry(command.EncodeFeature(features))

	schema := entity.DefaultCollection().Schema
	schema.Search = &entity.Search{Language: language}
	x.write(func(c string) command.Record {
		return command.Collection{Name: c, Schema: schema, Sharded: c == "parts"}
	})

	var w command.Write
	for i, description := range descriptions {
		attrs := fmt.Appendf(nil, `{"about":%q,"title":"Quiz"}`, description)
		for _, c := range []string{"whole", "parts"} {
			w.Records = append(w.Records, command.Item{Collection: c, ID: fmt.Sprintf("p%03d", i), Attrs: attrs})
		}
	}
	x.entry(command.EncodeWrites(ident.MakeStamp(noon)+ident.Stamp(x.next), [][]byte{command.EncodeWrite(w)}))
	x.index()
	return pairOf(x)
}

// A 0.6.0 member may hold a shard until ident.CapRanking is active, so all members keep its rules until then.
func TestSearch_ExpandsWordsAlikeInShards(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	type results struct{ before, after int }
	for _, tc := range []struct {
		language     string
		descriptions []string
		want         map[string]results
	}{
		{
			language: "english",
			descriptions: append(
				slices.Repeat([]string{"a blood pressure gauge"}, 101),
				"like star wars", "<b>Star</b> Wars", "a star is in STAR\nWARS",
				"a star on the wall", "water for a star", "add to your list", "un Café Crème"),
			want: map[string]results{
				"starwa": {5, 3}, "toy": {1, 0}, "cafecre": {1, 1}, "bloodpres": {101, 101}, "bloodga": {101, 0},
			},
		},
		{
			language: "english",
			descriptions: slices.Concat(
				slices.Repeat([]string{"like star wars", "a star on the wall"}, 150),
				[]string{"a tea pot", "a tv stand", "see the matrix", "a can opener", "you can dim it", "candle"}),
			want: map[string]results{
				"starwa": {300, 150}, "teapo": {1, 1}, "tvst": {1, 1}, "thematr": {1, 1}, "canopen": {1, 1}, "cand": {2, 1},
			},
		},
		{
			// A few relevant items among thousands that merely contain both halves.
			language: "english",
			descriptions: slices.Concat(
				slices.Repeat([]string{"a five star cotton shirt, machine washable"}, 2500),
				slices.Repeat([]string{"star wars poster"}, 150)),
			want: map[string]results{"starwa": {400, 150}},
		},
		{
			// Beyond the limit on reads, the items that rank first are the ones checked.
			language: "english",
			descriptions: slices.Concat(
				slices.Repeat([]string{"a five star cotton shirt, machine washable"}, 5100),
				slices.Repeat([]string{"star wars poster"}, 150)),
			want: map[string]results{"starwa": {400, 150}},
		},
		{
			language: "english",
			descriptions: []string{
				"this study", "compared with", "hear the bell", "une École Normale", "Caf&eacute; noir",
				"new\nrain coat", "rain - coat", "rain on a train coat", "чайная ложка", "ложка чайная",
			},
			want: map[string]results{
				"thisstu": {1, 1}, "comparedwi": {1, 1}, "hearth": {1, 0}, "ecolenor": {1, 1}, "cafenoi": {1, 1},
				"raincoa": {3, 2}, "чайнаялож": {2, 1},
			},
		},
		{
			// Only the tokenizer can decide these.
			language: "english",
			descriptions: slices.Concat(
				slices.Repeat([]string{"crème et tarte brûlée", "площадь красная"}, 390),
				slices.Repeat([]string{"crème brûlée", "красная площадь"}, 10)),
			want: map[string]results{"cremebru": {400, 10}, "краснаяпло": {400, 10}},
		},
		{
			// A sample with a fixed stride would see only the posters.
			language:     "english",
			descriptions: slices.Repeat([]string{"star wars poster", "star on wall"}, 320),
			want:         map[string]results{"starwa": {400, 320}},
		},
		{
			// These are sampled. The results fill the page.
			language:     "english",
			descriptions: slices.Repeat([]string{"star wars poster"}, 2001),
			want:         map[string]results{"starwa": {400, 400}, "starpo": {400, 0}, "starpost": {400, 0}},
		},
		{
			language:     "turkish",
			descriptions: []string{"telefon", "telefonlar", "cep telefonu", "ÇANTA", "çantalar", "masa", "masalar", "masal"},
			want:         map[string]results{"telefonlar": {1, 3}, "telefon ": {2, 3}, "cantalar": {1, 2}, "masa ": {1, 2}},
		},
		{
			language:     "hungarian",
			descriptions: []string{"kabát", "kabátok", "ablak", "ablakok"},
			want:         map[string]results{"kabát ": {1, 2}, "kabátok": {1, 2}, "ablak ": {1, 2}, "ablakok": {1, 2}},
		},
	} {
		held := describedItems(t, ident.Eager&^ident.CapRanking, tc.language, tc.descriptions)
		upgraded := describedItems(t, ident.Eager, tc.language, tc.descriptions)
		for text, want := range tc.want {
			if got := (results{held.countAlike(t, text), upgraded.countAlike(t, text)}); got != want {
				t.Errorf("%q has %+v results, want %+v", text, got, want)
			}
		}
	}
}

// countAlike returns the number of results for text, whose ids and scores must be the same in both collections.
func (p *pair) countAlike(t *testing.T, text string) int {
	const limit = 400
	whole := p.scoredPages(t, query.SearchRequest{Collection: "whole", Text: text, Limit: limit}, limit, false)
	parts := p.scoredPages(t, query.SearchRequest{Collection: "parts", Text: text, Limit: limit}, limit, false)
	if !slices.Equal(whole, parts) {
		t.Errorf("%q finds %v, but %v in shards", text, whole, parts)
	}
	return len(whole)
}
