package httpd_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/server/httpd"
)

func multiBody(reads ...string) string { return `{"requests":[` + strings.Join(reads, ",") + `]}` }

func searchRead(params string) string { return `{"route":"search","params":` + params + `}` }

func feedRead(params string) string { return `{"route":"feed","params":` + params + `}` }

// responsesOf returns the responses in a successful call of POST /multi, and their statuses.
func responsesOf(t *testing.T, g got) (responses []got, statuses []int) {
	t.Helper()
	if g.status != http.StatusOK || g.header.Get("Content-Type") != "application/json" {
		t.Fatalf("POST /multi = %d %s", g.status, g.body)
	}

	for _, r := range decode[api.MultiAnswer](t, g).Responses {
		responses = append(responses, got{status: r.Status, body: r.Body})
		statuses = append(statuses, r.Status)
	}
	return responses, statuses
}

// stableBody returns a response without the fields that change from one request to the next.
func stableBody(t *testing.T, g got) map[string]any {
	t.Helper()
	body := decode[map[string]any](t, g)
	delete(body, "request_id")
	delete(body, "age_ms")
	return body
}

func startShop(t testing.TB, o options) *node {
	n := start(t, o, "a")[0]
	n.member.Activate(t, ident.Eager)
	items := `[{"id":"a,1","title":"red boots","size":1},{"id":"b","title":"red <boots>","size":2},{"id":"7","title":"blue hat","size":2}]`
	if g := n.do("POST", "/items", items, "Authorization", "Bearer write"); g.status != http.StatusOK {
		t.Fatalf("POST /items = %d %s", g.status, g.body)
	}
	return n
}

func TestMulti_RespondsAsTheSeparateRequestsDo(t *testing.T) {
	t.Parallel()
	n := startShop(t, options{})
	pairs := [][2]string{
		{searchRead(`{"q":"boots","facets":["size"],"highlight":["title"]}`), "/search?q=boots&facets=size&highlight=title"},
		{`{"route":"search"}`, "/search"},
		{searchRead(`{"limit":1001}`), "/search?limit=1001"},
		{searchRead(`{"collection":"missing"}`), "/search?collection=missing"},
		{`{"route":"feed"}`, "/feed"},
		{feedRead(`{"limit":1,"offset":1,"fields":["size"],"sort":"size:desc"}`), "/feed?limit=1&offset=1&fields=size&sort=size:desc"},
		{feedRead(`{"limit":1,"exclude":[7],"user":7,"seen":"include","fields":[]}`), "/feed?limit=1&exclude=7&user=7&seen=include&fields="},
		{feedRead(`{"like":["b",7],"limit":1,"explain":true}`), "/feed?like=b,7&limit=1&explain=true"},
		{feedRead(`{"like":["a,1"],"limit":1}`), `/feed?like_ids=%5B"a,1"%5D&limit=1`},
		{feedRead(`{"boost":["size:2^3","size:1^2"],"distinct":"size","limit":1}`), "/feed?boost=size:2%5E3&boost=size:1%5E2&distinct=size&limit=1"},
		{feedRead(`{"filter":"size:2","diversity":"size:1","order":"score"}`), "/feed?filter=size:2&diversity=size:1&order=score"},
		{feedRead(`{"near":"1,2","within":"1km","place":"at"}`), "/feed?near=1,2&within=1km&place=at"},
		{feedRead(`{"limit":0}`), "/feed?limit=0"},
		{feedRead(`{"like":[]}`), "/feed?like="},
		{feedRead(`{"collection":""}`), "/feed?collection="},
		{feedRead(`{"user":""}`), "/feed?user="},
		{feedRead(`{"next":"broken"}`), "/feed?next=broken"},
		{feedRead(`{"require":"all"}`), "/feed?require=all"},
		{feedRead(`{"max_lag":"soon"}`), "/feed?max_lag=soon"},
		{feedRead(`{"consistency":"strong"}`), "/feed?consistency=strong"},
	}

	var reads []string
	for _, pair := range pairs {
		reads = append(reads, pair[0])
	}
	responses, _ := responsesOf(t, n.do("POST", "/multi", multiBody(reads...)))
	for i, pair := range pairs {
		alone := n.get(pair[1])
		if responses[i].status != alone.status || !reflect.DeepEqual(stableBody(t, responses[i]), stableBody(t, alone)) {
			t.Errorf("%s = %d %s, but %s = %d %s", pair[0], responses[i].status, responses[i].body, pair[1], alone.status, alone.body)
		}
	}
}

// A parameter that is added to GET /feed must also work in a call.
func TestMulti_FeedsHaveTheParametersOfTheirRoute(t *testing.T) {
	t.Parallel()
	fields := []string{"like_ids", "region"} // JSON needs no like_ids, and a call runs on one member.
	for field := range reflect.TypeFor[api.RankRequest]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		fields = append(fields, name)
	}

	for _, rt := range httpd.Routes() {
		if rt.Path == "/feed" && !slices.Equal(slices.Sorted(slices.Values(rt.Params)), slices.Sorted(slices.Values(fields))) {
			t.Errorf("GET /feed has the parameters %v, and api.RankRequest %v", rt.Params, fields)
		}
	}
}

func TestMulti_NamesWhatIsMalformed(t *testing.T) {
	t.Parallel()
	n := startShop(t, options{})
	tooMany := multiBody(slices.Repeat([]string{feedRead(`{}`)}, api.MaxMultiRequests+1)...)
	for body, want := range map[string]string{
		`{}`:              "requests: is missing",
		`{"queries":[]}`:  "queries: there is no such field",
		`{"requests":{}}`: "requests: is an object, expected an array",
		tooMany:           "requests: has 33 requests, limit 32",
	} {
		if p := wantProblem(t, n.do("POST", "/multi", body), api.CodeBadRequest); !strings.HasPrefix(p.Detail, want) {
			t.Errorf("%.40s: %q, want %q", body, p.Detail, want)
		}
	}
	wantProblem(t, n.do("POST", "/multi?max_lag=soon", multiBody()), api.CodeBadRequest)

	for read, want := range map[string]string{
		`{"route":"items"}`:        `route: "items" is not one of search, feed`,
		searchRead(`{"query":""}`): "query: there is no such field",
		feedRead(`"limit=2"`):      "params: is a string, expected an object",
		feedRead(`{"q":"hat"}`):    "q: there is no such field",
		feedRead(`{"limit":"2"}`):  "limit: is a string, expected an integer",
	} {
		responses, statuses := responsesOf(t, n.do("POST", "/multi", multiBody(read, feedRead(`{}`))))
		if p := decode[api.Problem](t, responses[0]); p.Detail != want || !slices.Equal(statuses, []int{400, 200}) {
			t.Errorf("%s: %v with %q, want it to fail alone with %q", read, statuses, p.Detail, want)
		}
	}

	if g := n.do("POST", "/multi", multiBody()); string(g.body) != `{"responses":[]}`+"\n" {
		t.Errorf("an empty call = %d %s", g.status, g.body)
	}
}

func TestMulti_ChecksTheRoleForEachRead(t *testing.T) {
	t.Parallel()
	b := start(t, options{peerKey: []byte("secret"), keys: keysByRole()}, "a", "b")[1]
	body := multiBody(feedRead(`{}`), feedRead(`{"user":"ann"}`), searchRead(`{"user":"ann"}`), feedRead(`{"collection":"__feeds"}`),
		searchRead(`{"collection":"__feeds"}`))

	_, statuses := responsesOf(t, b.do("POST", "/multi", body, "Authorization", "Bearer search"))
	if want := []int{200, 403, 403, 403, 403}; !slices.Equal(statuses, want) {
		t.Errorf("with the role search: %v, want %v", statuses, want)
	}
	_, statuses = responsesOf(t, b.do("POST", "/multi", body, "Authorization", "Bearer read"))
	if slices.Contains(statuses, http.StatusForbidden) {
		t.Errorf("with the role read: %v", statuses)
	}

	wantProblem(t, b.do("POST", "/relay/a/multi", body, "Authorization", "Bearer search"), api.CodeNotAllowed)
	wantProblem(t, b.do("POST", "/multi?region=a", body, "Authorization", "Bearer search"), api.CodeBadRequest)
}

func TestMulti_ChargesEachReadToTheRateLimit(t *testing.T) {
	t.Parallel()
	const rate = 2
	n := startShop(t, options{keys: keysByRole(), rates: map[string]int{keysByRole()["search"].Name: rate}})
	body := multiBody(slices.Repeat([]string{feedRead(`{}`)}, api.MaxMultiRequests)...)

	responses, statuses := responsesOf(t, n.do("POST", "/multi", body, "Authorization", "Bearer search"))
	refused := slices.Index(statuses, http.StatusTooManyRequests)
	if refused < rate {
		t.Fatalf("the statuses are %v, want %d reads and then refusals", statuses, rate)
	}
	if p := decode[api.Problem](t, responses[refused]); p.Code != api.CodeOverloaded || p.RetryAfterMS == 0 {
		t.Errorf("the refusal is %+v", p)
	}
}

func TestMulti_OneWaitingReadFailsAlone(t *testing.T) {
	t.Parallel()
	n := startShop(t, options{})
	body := multiBody(feedRead(`{"min_index":999}`), searchRead(`{"q":"hat","min_index":1}`), feedRead(`{}`), searchRead(`{}`))

	// The parameter in the URL is a default, which the second read overrides.
	responses, statuses := responsesOf(t, n.do("POST", "/multi?min_index=998", body, api.HeaderTimeout, "1000"))
	for i, r := range responses {
		if succeeds := i == 1; succeeds != (r.status == http.StatusOK) {
			t.Errorf("the statuses are %v, want only the second read to succeed", statuses)
		}
	}
	if p := decode[api.Problem](t, responses[0]); p.Effect != api.EffectNone || !p.Retryable {
		t.Errorf("the waiting read has failed with %+v", p)
	}
}

func TestMulti_CountsEachReadUnderItsRoute(t *testing.T) {
	t.Parallel()
	n := startShop(t, options{})
	responsesOf(t, n.do("POST", "/multi", multiBody(feedRead(`{}`), searchRead(`{"collection":"missing"}`), searchRead(`{"q":"hat"}`))))

	var rows []string
	for _, row := range decode[api.Requests](t, n.get("/cluster/requests")).Rows {
		rows = append(rows, fmt.Sprint(row.Route, " ", row.Code))
	}
	for _, want := range []string{"GET /feed ", "POST /search ", "POST /search unknown_collection"} {
		if !slices.Contains(rows, want) {
			t.Errorf("the requests are %q, without %q", rows, want)
		}
	}
}

func TestMulti_SendsLargePagesWhole(t *testing.T) {
	t.Parallel()
	n := startShop(t, options{})
	const items = 15
	for i := range items {
		n.do("POST", "/items", fmt.Sprintf(`{"id":"i%d","size":9,"body":%q}`, i, strings.Repeat("x", 60_000)))
	}

	responses, _ := responsesOf(t, n.do("POST", "/multi", multiBody(feedRead(`{"filter":"size:9"}`), feedRead(`{"limit":1}`), feedRead(`{"filter":"size:9"}`))))
	for i, want := range []int{items, 1, items} {
		if feed := decode[api.FeedAnswer](t, responses[i]); len(feed.Results) != want {
			t.Errorf("read %d has %d results, want %d", i, len(feed.Results), want)
		}
	}
}

func FuzzMulti(f *testing.F) {
	f.Add(multiBody(searchRead(`{"q":"boots","distinct":"size","facets":["title"],"facet_count":"groups"}`), feedRead(`{"like":["b"]}`)))
	f.Add(multiBody(`{"route":"feed","params":null}`, `null`, feedRead(`[]`)))
	n := startShop(f, options{})

	f.Fuzz(func(t *testing.T, body string) {
		caller := *n
		caller.t = t
		g := caller.do("POST", "/multi", body, api.HeaderTimeout, "200")
		if !json.Valid(g.body) || strings.Contains(string(g.body), `"code":"internal"`) {
			t.Errorf("%q: %d %s", body, g.status, g.body)
		}
	})
}
