package data

import (
	"errors"
	"testing"

	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/query"
)

func TestParseText_KeepsNewRequestsFromOlderShards(t *testing.T) {
	t.Parallel()
	errOlder := errors.New("a member is older")
	ranged := filter.Filter{{Attribute: "year", Ranges: []filter.Range{{From: "2000"}}}}
	for name, tc := range map[string]struct {
		r                query.SearchRequest
		literal, refused bool
	}{
		"words":                 {r: query.SearchRequest{Text: "dark knight", Complete: true, Facets: []string{"genre"}, Without: []string{"a"}}},
		"a range":               {r: query.SearchRequest{Filter: ranged}},
		"a phrase":              {r: query.SearchRequest{Text: `"dark knight"`}, literal: true},
		"a phrase, complete":    {r: query.SearchRequest{Text: `"dark knight"`, Complete: true}, refused: true},
		"a facet of a path":     {r: query.SearchRequest{Facets: []string{"brand.name"}}, refused: true},
		"a facet with a range":  {r: query.SearchRequest{Facets: []string{"genre"}, Filter: ranged}, refused: true},
		"a condition on the id": {r: query.SearchRequest{Filter: filter.Filter{{Attribute: filter.ID, Any: true}}}, refused: true},
		"no typos":              {r: query.SearchRequest{NoTypos: true}, refused: true},
		"highlights":            {r: query.SearchRequest{Highlight: []string{"title"}}, refused: true},
		"an order":              {r: query.SearchRequest{Sort: query.Sort{query.Newest}}, refused: true},
	} {
		r := tc.r
		literal, err := parseText(&r, errOlder)
		if literal != tc.literal || errors.Is(err, errOlder) != tc.refused || r.Text != tc.r.Text || r.Phrases != nil {
			t.Errorf("%s with an older member: text %q, phrases %v, literal %t, error %v", name, r.Text, r.Phrases, literal, err)
		}
		literal, err = parseText(&r, nil)
		if literal || err != nil || (r.Phrases != nil) != (r.Text != tc.r.Text) {
			t.Errorf("%s: text %q, phrases %v, literal %t, error %v", name, r.Text, r.Phrases, literal, err)
		}
	}
}
