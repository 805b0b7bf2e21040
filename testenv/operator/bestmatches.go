package operator

import (
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

// The titles of the workload's items. In a search for fullTitle, the items with shortTitle are partial matches.
const (
	shortTitle = "plain"
	fullTitle  = "plain kettle"
)

func titleOf(serial int) string {
	if serial%3 == 0 {
		return fullTitle
	}
	return shortTitle
}

// checkBestMatches searches all collections with match=best in one POST /multi to each member. Each response must have exactly
// those items of its own collection that have both words.
func (x *crossing) checkBestMatches(rows expect.Rows, tags []string) {
	want := map[string][]string{}
	for row := range rows {
		serial, _ := serialOf(row.Item)
		if row.Kind == api.KindItem && !x.bare[row.Item] && titleOf(serial) == fullTitle {
			want[row.Collection] = append(want[row.Collection], row.Item)
		}
	}

	// Without a full match, the partial ones are the best.
	collections := slices.DeleteFunc(allCollections(), func(collection string) bool { return len(want[collection]) == 0 })
	if len(collections) == 0 {
		return
	}

	var reads []map[string]any
	for _, collection := range collections {
		slices.Sort(want[collection])
		params := map[string]any{"collection": collection, "q": fullTitle, "match": api.MatchBest, "limit": 1000, "require": api.RequireComplete}
		reads = append(reads, map[string]any{"route": api.RouteSearch, "params": params})
	}

	for _, endpoint := range x.servingEndpoints() {
		responses := x.readMulti(endpoint, reads)
		if len(responses) != len(reads) {
			x.violate(TrueReports, "POST /multi", tags, "%d reads on %s have %d responses", len(reads), endpoint, len(responses))
			continue
		}

		for i, collection := range collections {
			if !slices.Equal(idsIn(responses[i]), want[collection]) {
				x.violate(TrueReports, "match=best", tags, "%s on %s returns %.500s, want %v", collection, endpoint, responses[i].Body, want[collection])
			}
		}
	}
}

// readMulti sends linearizable reads in one call, and repeats it for a while if any of them fails.
func (x *crossing) readMulti(endpoint string, reads []map[string]any) []api.MultiResponse {
	hasFailed := func(r api.MultiResponse) bool { return r.Status != http.StatusOK }

	var answer api.MultiAnswer
	within(catchUpLimit, time.Second, func() bool {
		answer = api.MultiAnswer{}
		got := x.exchangeAs(x.t.Context(), x.apps, apiKey, http.MethodPost, endpoint+"/multi?consistency=linearizable", map[string]any{"requests": reads})
		return got.decode(&answer) && !slices.ContainsFunc(answer.Responses, hasFailed)
	})
	return answer.Responses
}

// idsIn returns the sorted ids of a search's results.
func idsIn(r api.MultiResponse) (ids []string) {
	var page api.SearchAnswer
	_ = json.Unmarshal(r.Body, &page) // An invalid response has no results, which the comparison shows.

	for _, result := range page.Results {
		ids = append(ids, result.ID)
	}
	slices.Sort(ids)
	return ids
}
