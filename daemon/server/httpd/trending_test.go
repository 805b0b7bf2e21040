package httpd_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/server/ops/opstest"
)

// orderOf returns the ids of a feed or a search, separated by spaces.
func orderOf(t *testing.T, n *node, path string) string {
	t.Helper()
	var ids []string
	for _, r := range decode[api.FeedAnswer](t, n.get(path)).Results {
		ids = append(ids, r.ID)
	}
	return strings.Join(ids, " ")
}

func wantCapabilityMissing(t *testing.T, g got) {
	t.Helper()
	if decode[api.Problem](t, g).Code != api.CodeCapabilityMissing {
		t.Errorf("answer %d %s, want problem %s", g.status, g.body, api.CodeCapabilityMissing)
	}
}

func TestServer_TrendingPutsARiseBeforeASteadyHit(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.CapSearch|ident.CapFinding)

	now := opstest.Start
	var signals []string
	view := func(item string, weight int, ago time.Duration) {
		signals = append(signals, fmt.Sprintf(`{"item":%q,"signal":"view","weight":%d,"ts":%d}`, item, weight, now.Add(-ago).UnixMilli()))
	}
	for day := range 30 {
		view("hit", 100_000, time.Duration(day)*24*time.Hour)
		view("revived", 10, time.Duration(day)*24*time.Hour)
	}
	view("revived", 100, 0)
	view("rising", 12, 0)
	view("past", 5000, 5*24*time.Hour)
	n.do("POST", "/signals", "["+strings.Join(signals, ",")+"]")
	for _, id := range []string{"hit", "past", "quiet", "revived", "rising"} {
		n.do("POST", "/items", fmt.Sprintf(`{"id":%q,"title":"a film","letters":%d}`, id, len(id)))
	}
	n.do("POST", "/hardnegs", `{"user":"u","item":"rising","op":"hide"}`)
	for path, want := range map[string]string{
		"/feed?":                                   "hit past revived rising quiet",
		"/feed?order=trending":                     "revived rising hit past quiet",
		"/search?order=trending":                   "revived rising hit past quiet",
		"/search?order=trending&q=film&offset=1":   "rising hit past quiet",
		"/feed?order=trending&filter=letters:4..6": "rising past quiet",
		"/feed?order=trending&user=u&exclude=hit":  "revived past quiet",
	} {
		if got := orderOf(t, n, path); got != want {
			t.Errorf("GET %s returns %q, want %q", path, got, want)
		}
	}
	want := api.TrendExplanation{Recent: 12, Expected: 3}
	feed := decode[api.FeedAnswer](t, n.get("/feed?order=trending&explain=true"))
	if r := feed.Results[1]; feed.Order != api.OrderTrending || math.Abs(r.Score-4.5) > 1e-9 || !sameTrend(*r.Explanation.Trend, want) {
		t.Errorf("the feed has the order %q, and the score %v from %+v", feed.Order, r.Score, r.Explanation.Trend)
	}
	found := decode[api.SearchAnswer](t, n.do("POST", "/search", `{"q":"film","order":"trending","explain":true}`))
	if e := found.Results[1].Explanation; !sameTrend(*e.Trend, want) || len(e.Words) != 1 {
		t.Errorf("the search explains %+v", e)
	}
	wantProblem(t, n.get("/feed?order=trending&like=hit"), api.CodeBadRequest)
}

func sameTrend(a, b api.TrendExplanation) bool {
	return math.Abs(a.Recent-b.Recent)+math.Abs(a.Expected-b.Expected) < 1e-9
}

func TestServer_NewItemScoreIsGivenOnceAtCreation(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	declare := func(halfLife, score string) got {
		return n.do("PUT", "/collections/default", `{"half_life":"`+halfLife+`","signals":{"view":{"weight":1}},"new_item_score":`+score+`}`)
	}
	put := func(id string) { n.do("POST", "/items", `{"id":"`+id+`"}`) }
	wantStart := func(id string, want float64) {
		t.Helper()
		item := decode[api.ItemAnswer](t, n.get("/items/"+id))
		if math.Abs(item.NewItemScore-want) > 0.01 || math.Abs(item.Score-item.Signals["view"].Score-want) > 0.01 {
			t.Errorf("item %s is %+v, want the start %v", id, item, want)
		}
	}
	n.member.Activate(t, ident.CapSearch)
	wantCapabilityMissing(t, declare("168h", "5"))
	n.member.Activate(t, ident.CapSearch|ident.CapFinding)
	for _, bad := range []string{"-1", "0.0001", "1e7", `"5"`} {
		if p := wantProblem(t, declare("168h", bad), api.CodeBadRequest); !strings.Contains(p.Detail, "new_item_score") {
			t.Errorf("%s is refused with %q", bad, p.Detail)
		}
	}

	put("before")
	declare("168h", "5")
	if got := decode[api.CollectionAnswer](t, n.get("/collections/default")).NewItemScore; got != 5 {
		t.Errorf("the collection has the score %v, want 5", got)
	}
	put("before")
	put("new")
	wantProblem(t, declare("1h", "5"), api.CodeSchemaInUse)
	n.do("POST", "/signals", `{"item":"before","signal":"view","weight":4}`)
	if got := orderOf(t, n, "/feed"); got != "new before" {
		t.Errorf("the feed is %q", got)
	}
	declare("168h", "9")
	put("new")
	wantStart("before", 0)
	wantStart("new", 5)
	n.do("DELETE", "/items/new", "")
	put("new")
	declare("168h", "0")
	put("after")
	wantStart("new", 9)
	wantStart("after", 0)
}
