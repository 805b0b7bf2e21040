package data

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestPatchReindexes(t *testing.T) {
	for _, tc := range []struct {
		analysis int
		patch    string
		want     bool
	}{
		{analysis: 2, patch: `{"analysis":3}`, want: true},
		{analysis: 3, patch: `{"analysis":3}`},
		{analysis: 2, patch: `{"analysis":2}`},
		{analysis: 3, patch: `{"analysis":2}`, want: true},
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

		if got := patchReindexes(now, json.RawMessage(tc.patch)); got != tc.want {
			t.Errorf("%s with analysis %d: %t", tc.patch, tc.analysis, got)
		}
	}
}

func TestTryPatch(t *testing.T) {
	for _, tc := range []struct {
		patch          string
		inUse, sharded bool
		reweighs       bool
		refusal        api.Code
	}{
		{patch: `{"search":{"language":"german"}}`},
		{patch: `{"search":{"language":"klingon"}}`, refusal: api.CodeBadRequest},
		{patch: `{"analysis":99}`, refusal: api.CodeBadRequest},
		{patch: `{"halflife":"1d"}`, refusal: api.CodeBadRequest},
		{patch: `{"history_retention":"soon"}`, refusal: api.CodeBadRequest},
		{patch: `{"panel_entries":1}`, refusal: api.CodeBadRequest},
		{patch: `{"sharded":true}`, refusal: api.CodeSchemaInUse},
		{patch: `{"dimension":8}`},
		{patch: `{"dimension":16}`, refusal: api.CodeSchemaInUse},
		{patch: `{"signals":{"like":null}}`},
		{patch: `{"signals":{"like":null}}`, inUse: true, refusal: api.CodeSchemaInUse},
		{patch: `{"signals":{"share":{"weight":9}}}`, inUse: true, sharded: true},
		{patch: `{"signals":{"like":{"weight":9}}}`, inUse: true, reweighs: true},
		{patch: `{"half_life":"30d"}`},
		{patch: `{"half_life":"7d"}`, inUse: true, sharded: true},
		{patch: `{"half_life":"30d"}`, inUse: true, reweighs: true},
		{patch: `{"half_life":"30d"}`, inUse: true, sharded: true, refusal: api.CodeSchemaInUse},
		{patch: `{"new_item_score":5}`},
		{patch: `{"new_item_score":5}`, sharded: true, refusal: api.CodeSchemaInUse},
	} {
		now := api.CollectionAnswer{
			Name: "films", HalfLife: "168h0m0s", Signals: map[string]api.SignalType{"view": {Weight: 1}, "like": {Weight: 5}},
			Dimension: new(8), Search: api.SearchSettings{Language: "english"}, Analysis: 4, InUse: tc.inUse, Sharded: tc.sharded,
		}

		reweighs, problem := tryPatch(now, json.RawMessage(tc.patch), time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC))
		var refusal api.Code
		if problem != nil {
			refusal = problem.Code
		}
		if reweighs != tc.reweighs || refusal != tc.refusal {
			t.Errorf("%+v: reweighs %t, problem %v", tc, reweighs, problem)
		}
	}
}
