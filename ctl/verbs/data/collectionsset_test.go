package data

import (
	"encoding/json"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestPatchReindexes(t *testing.T) {
	for _, tc := range []struct {
		analysis          int
		patch             string
		want, wantRefusal bool
	}{
		{analysis: 2, patch: `{"analysis":3}`, want: true},
		{analysis: 3, patch: `{"analysis":3}`},
		{analysis: 2, patch: `{"analysis":2}`},
		{analysis: 3, patch: `{"analysis":2}`, want: true},
		{analysis: 3, patch: `{"analysis":99}`, wantRefusal: true},
		{analysis: 2, patch: `{"search":{"links":true}}`},
		{analysis: 2, patch: `{"half_life":"30d"}`},
		{analysis: 3, patch: `{"search":{"language":"german"}}`, want: true},
		{analysis: 3, patch: `{"search":{"language":"english"}}`},
		{analysis: 3, patch: `{"search":{"links":true}}`, want: true},
		{analysis: 4, patch: `{"search":{"plain":true}}`, want: true},
		{analysis: 2, patch: `{"search":{"plain":true}}`},
		{analysis: 3, patch: `{"search":{"fields":{"title":3}}}`},
		{analysis: 3, patch: `{"search":{"fields":{"body":1}}}`, want: true},
		{analysis: 3, patch: `{"search":{"fields":null}}`, want: true},
		{analysis: 3, patch: `{"search":{"synonyms":{"nyc":["new york"]}}}`},
	} {
		now := api.CollectionAnswer{Analysis: tc.analysis}
		now.Search = api.SearchSettings{Language: "english", Fields: map[string]int{"title": 3}}

		got, problem := patchReindexes(now, json.RawMessage(tc.patch))
		if got != tc.want || (problem != nil) != tc.wantRefusal {
			t.Errorf("%s with analysis %d: %t, %v", tc.patch, tc.analysis, got, problem)
		}
	}
}
