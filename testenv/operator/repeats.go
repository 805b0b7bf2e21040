package operator

import (
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// A regular customer has chosen the same item on several past days. The ledger does not track these signals, because
// a count is a number of days: however often they are sent, copied or restored, it must not exceed repeatDays.
const (
	regular    = "regular"
	staple     = "staple"
	repeatDays = 5
)

// sendChoice sends the regular customer's signal for one of the days.
func (x *crossing) sendChoice(collection, endpoint string, day int) response {
	c := x.view.Load().cluster
	at := x.started.Add(-time.Duration(1+day) * 24 * time.Hour)
	signal := map[string]any{"collection": collection, "item": staple, "signal": "view", "user": regular, "ts": at.UnixMilli()}
	return c.exchangeAs(c.t.Context(), x.apps, apiKey, http.MethodPost, endpoint+"/signals", signal)
}

// repeatChoice sends one of the regular customer's signals again.
func (x *crossing) repeatChoice(r *rand.Rand) {
	x.sendChoice(oneOf(r, replicated, sharded), oneOf(r, x.view.Load().endpoints...), r.IntN(repeatDays))
}

// checkRepeats sends whatever the history may have deleted, and checks that each member then counts every day once.
func (x *crossing) checkRepeats(tags []string) {
	first := x.servingEndpoints()[0]
	for _, collection := range []string{replicated, sharded} {
		item := map[string]any{"collection": collection, "id": staple}
		x.until("the item "+staple, func() bool {
			return x.exchangeAs(x.t.Context(), x.apps, apiKey, http.MethodPost, first+"/items", item).succeeded()
		})
		for day := range repeatDays {
			x.until("a repeated choice", func() bool { return x.sendChoice(collection, first, day).succeeded() })
		}

		path := "/feed?order=again&explain=true&user=" + regular + "&collection=" + collection
		for _, endpoint := range x.servingEndpoints() {
			got := x.readComplete(apiKey, endpoint+path)
			var page api.FeedAnswer
			hasOne := got.decode(&page) && len(page.Results) == 1 && page.Results[0].Explanation != nil
			if !hasOne || page.Results[0].Explanation.Count != repeatDays {
				x.violate(TrueReports, "buy again", tags, "GET %s returns %s, want a count of %d", endpoint+path, got.body, repeatDays)
			}
		}
	}
}
