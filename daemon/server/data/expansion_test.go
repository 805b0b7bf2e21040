package data

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

// describedItems returns a replicated and a sharded collection with one item for each description.
func describedItems(t *testing.T, language string, descriptions []string) *pair {
	x := newTwins(t, 3)
	t.Cleanup(x.close)
	x.entry(command.EncodeFeature(ident.Eager))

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

func TestSearch_ExpandsWordsAlikeInShards(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, tc := range []struct {
		language     string
		descriptions []string
		want         map[string]int
	}{
		{
			language: "english",
			descriptions: append(
				slices.Repeat([]string{"a blood pressure gauge"}, 101),
				"like star wars", "<b>Star</b> Wars", "a star is in STAR\nWARS",
				"a star on the wall", "water for a star", "add to your list", "un Café Crème"),
			want: map[string]int{
				"starwa": 3, "toy": 0, "cafecre": 1, "bloodpres": 101, "bloodga": 0,
			},
		},
		{
			language: "english",
			descriptions: slices.Concat(
				slices.Repeat([]string{"like star wars", "a star on the wall"}, 150),
				[]string{"a tea pot", "a tv stand", "see the matrix", "a can opener", "you can dim it", "candle"}),
			want: map[string]int{
				"starwa": 150, "teapo": 1, "tvst": 1, "thematr": 1, "canopen": 1, "cand": 1,
			},
		},
		{
			// A few relevant items among thousands that merely contain both halves.
			language: "english",
			descriptions: slices.Concat(
				slices.Repeat([]string{"a five star cotton shirt, machine washable"}, 2500),
				slices.Repeat([]string{"star wars poster"}, 150)),
			want: map[string]int{"starwa": 150},
		},
		{
			// Beyond the limit on reads, the items that rank first are the ones checked.
			language: "english",
			descriptions: slices.Concat(
				slices.Repeat([]string{"a five star cotton shirt, machine washable"}, 5100),
				slices.Repeat([]string{"star wars poster"}, 150)),
			want: map[string]int{"starwa": 150},
		},
		{
			language: "english",
			descriptions: []string{
				"this study", "compared with", "hear the bell", "une École Normale", "Caf&eacute; noir",
				"new\nrain coat", "rain - coat", "rain on a train coat", "чайная ложка", "ложка чайная",
			},
			want: map[string]int{
				"thisstu": 1, "comparedwi": 1, "hearth": 0, "ecolenor": 1, "cafenoi": 1,
				"raincoa": 2, "чайнаялож": 1,
			},
		},
		{
			// Only the tokenizer can decide these.
			language: "english",
			descriptions: slices.Concat(
				slices.Repeat([]string{"crème et tarte brûlée", "площадь красная"}, 390),
				slices.Repeat([]string{"crème brûlée", "красная площадь"}, 10)),
			want: map[string]int{"cremebru": 10, "краснаяпло": 10},
		},
		{
			// A sample with a fixed stride would see only the posters.
			language:     "english",
			descriptions: slices.Repeat([]string{"star wars poster", "star on wall"}, 320),
			want:         map[string]int{"starwa": 320},
		},
		{
			// These are sampled. The results fill the page.
			language:     "english",
			descriptions: slices.Repeat([]string{"star wars poster"}, 2001),
			want:         map[string]int{"starwa": 400, "starpo": 0, "starpost": 0},
		},
		{
			language:     "turkish",
			descriptions: []string{"telefon", "telefonlar", "cep telefonu", "ÇANTA", "çantalar", "masa", "masalar", "masal"},
			want:         map[string]int{"telefonlar": 3, "telefon ": 3, "cantalar": 2, "masa ": 2},
		},
		{
			language:     "hungarian",
			descriptions: []string{"kabát", "kabátok", "ablak", "ablakok"},
			want:         map[string]int{"kabát ": 2, "kabátok": 2, "ablak ": 2, "ablakok": 2},
		},
	} {
		p := describedItems(t, tc.language, tc.descriptions)
		for text, want := range tc.want {
			if got := p.countAlike(t, text); got != want {
				t.Errorf("%q has %d results, want %d", text, got, want)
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
