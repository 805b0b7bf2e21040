package console

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel/data"
)

func TestDataPoller(t *testing.T) {
	t.Parallel()
	c := clientOfHandler(t, func(w http.ResponseWriter, r *http.Request) []any {
		switch r.URL.EscapedPath() {
		case "/feed":
			return []any{api.FeedAnswer{Results: []api.FeedItem{{ID: "..", Explanation: &api.FeedExplanation{Because: []string{"a/b", "gone"}}}}}}
		case "/items/a%2Fb":
			return []any{api.ItemAnswer{ID: "a/b", Attrs: json.RawMessage(`{"title":"Amélie"}`)}}
		case "/items/%2E%2E":
			return []any{api.ItemAnswer{ID: ".."}}
		}
		w.Header().Set("Content-Type", api.ProblemType)
		w.WriteHeader(http.StatusNotFound)
		return []any{api.NewProblem(api.CodeNoRoute, "there is no such route")}
	})
	var p dataPoller
	report, err := p.fetch(t.Context(), c, data.Query{Mode: data.ModeUser, Collection: "default", Text: "ada"})
	if err != nil || len(report.List.Items) != 1 || report.List.Items[0].Reason != "Amélie, gone" || report.Item == nil || report.Item.ID != ".." {
		t.Errorf("the feed is %+v, error %v; want the item \"..\" because of a title and an id", report, err)
	}

}
