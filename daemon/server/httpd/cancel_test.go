package httpd_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/server/httpd"
	"github.com/tidaldb/tidal/testenv"
)

// This file checks that reads stop after a deadline or a disconnect. It counts context checks and allocations instead of
// measuring time. A loop that does neither is only noticed if its case sets addsChecks.

const (
	cancelItems = 4200 // five column blocks
	cancelPage  = 200
	cancelPins  = api.MaxPins
	cancelMany  = 100 // sources, collections and hidden items

	// maxLateChecks limits how often a read checks its context after that has ended.
	maxLateChecks = 40
	// maxUncheckedAllocs limits the allocations after that, and between two checks. It allows for one block or one page,
	// but not for a loop over all items.
	maxUncheckedAllocs = 3000
)

// workless lists the parameters that add no work to a read, with the reason.
var workless = map[string]string{
	"collection":         "names the data",
	"region":             "forwards the request with its deadline",
	"consistency":        "only waits",
	"min_index":          "only waits",
	"max_lag":            "only waits",
	"require":            "only waits",
	"salt":               "reads one key",
	api.ParamConditional: "compares one tag",
}

// constantReads lists the routes that read a fixed number of keys.
var constantReads = []string{"GET /collections/{name}", "GET /sources/{name}"}

// cancelCase is a read with expensive parameters.
type cancelCase struct {
	// query holds unescaped parameters. The value of next is replaced by the first page's cursor.
	query string
	// addsChecks is how many checks the last parameter must add to those of the others.
	addsChecks int
}

// cancelCases returns the cases by the path that serves them.
func cancelCases() map[string][]cancelCase {
	page := fmt.Sprint("limit=", cancelPage)
	excluded := joined(cancelPage, ",", "i%d")
	preview := `{"rules":{"new":` + pinRule("unknown") + `}}`

	shared := []cancelCase{
		{query: page + "&offset=1500"},
		{query: page + "&next="},
		{query: page + "&fields=title,sizes.eu", addsChecks: cancelPage},
		{query: page + "&exclude=" + excluded},
		{query: page + "&filter=price:10..,-brand:b1|b2,tags:*,body:common..,sizes{eu:1..}"},
		{query: page + "&sort=brand:asc,body:desc"},
		{query: "limit=10&sort=body:asc&offset=4000", addsChecks: 30}, // The sort reads nothing for the skipped items.
		{query: page + "&order=new"},
		{query: page + "&order=trending&explain=true"},
		{query: page + "&boost=brand:b1|b2^3"},
		{query: page + "&diversity=brand:1"},
		{query: page + "&distinct=group"},
		{query: page + "&place=lat,lon&near=50,5", addsChecks: cancelPage},
		{query: page + "&near=50,5&within=900km&order=near"},
		{query: page + "&filter=shelf:pinned&rules=on"},
	}
	searches := []cancelCase{
		{query: page + "&q=common+word1"},
		{query: page + `&q="common text" -"text common"`},
		{query: page + "&q=commno wodr1 te&typos=true"},
		{query: page + "&q=common word1 missing&match=best"},
		{query: page + "&q=common text&match=all"},
		{query: page + "&q=common&user=u1&order=personal"},
		{query: page + "&q=common text&boost=brand:b1^3&distinct=brand"},
		{query: page + "&q=common&explain=true", addsChecks: cancelPage},
		{query: page + "&q=common&highlight=*", addsChecks: cancelPage},
		{query: page + "&q=common&snippet=body:5", addsChecks: cancelPage},
		{query: page + "&vector=1,2,3&depth=2000"},
		{query: page + "&vector=1,2,3&q=common"},
		{query: "limit=0&facet_limit=10000&facets=brand,tags", addsChecks: 2},
		{query: "limit=0&facets=group&facet_query=group:g1", addsChecks: cancelItems / 3},
		{query: "limit=0&facets=brand&distinct=group&facet_count=groups", addsChecks: 3},
		{query: "limit=0&bounds=price,lat", addsChecks: 2},
		{query: "limit=0&filter=brand:b1,price:1..&facets=brand&bounds=price&selectable=true", addsChecks: 2},
		// No pinned item matches, so each facet and bound is computed from their attributes.
		{query: "limit=0&q=campaign&rules=on&facets=brand,tags,group", addsChecks: 3 * cancelPins},
		{query: "limit=0&q=campaign&distinct=group&facet_count=groups&facets=brand", addsChecks: cancelPins},
		{query: "limit=0&q=unknown&preview=" + preview, addsChecks: cancelPins},
	}
	feeds := []cancelCase{
		{query: page + "&user=u1&explain=true"},
		{query: page + "&user=u1&seen=include&order=score"},
		{query: page + "&user=u1&order=again"},
		{query: page + "&like=" + joined(api.MaxLike, ",", "i%d")},
		{query: page + `&like_ids=["i1","i2"]`},
	}

	return map[string][]cancelCase{
		"/search": slices.Concat(shared, searches),
		"/feed":   slices.Concat(shared, feeds),
		"/items": {
			{query: page + "&next="},
			{query: page + "&filter=body:*"},
			// Each item is checked when it is read, and again when it is added to the page.
			{query: "fields=title,sizes.eu&limit=1000", addsChecks: 2 * (1000 - api.DefaultListLimit)},
		},
		"/items/{id}":  {{}},
		"/users/{id}":  {{query: "limit=10&next="}},
		"/sources":     {{query: "after=s&limit=1000"}},
		"/collections": {{}},
	}
}

// joined formats the numbers below n, and joins them.
func joined(n int, separator, format string) string {
	all := make([]string, n)
	for i := range all {
		all[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(all, separator)
}

// pinRule returns a merchandising rule that pins, hides and boosts items for a query.
func pinRule(query string) string {
	return fmt.Sprintf(`{"query":%q,%s}`, query, ruleEffects())
}

func ruleEffects() string {
	return fmt.Sprintf(`"pin":[%s],"hide":[%s],"boost":["brand:b3^2"]`,
		joined(cancelPins, ",", `{"id":"i%[1]d0","position":1%[1]d}`), joined(cancelMany, ",", `"i%d1"`))
}

// startCatalog returns a member with data for every parameter.
func startCatalog(t *testing.T) *node {
	n := start(t, options{}, "a")[0]
	n.member.Activate(t, ident.Supported)
	write := func(method, path, body string) {
		t.Helper()
		if g := n.do(method, path, body); g.status >= http.StatusMultipleChoices {
			t.Fatalf("%s %s = %d %s", method, path, g.status, g.body)
		}
	}

	records := map[string][]string{}
	for i := range cancelItems {
		add := func(path, format string, args ...any) {
			records[path] = append(records[path], fmt.Sprintf(format, args...))
		}
		add("/items", `{"id":"i%d","title":"word%d","body":"common text %d","brand":"b%d","group":"g%d","price":%d,"tags":["t%d","x"],`+
			`"sizes":[{"eu":%d}],"lat":%g,"lon":5,"shelf":"pinned"}`, i, i%5, i*7919%cancelItems, i%50, i/3, i, i%100, i%9, 45+float64(i%997)/100)
		add("/embeddings", `{"item":"i%d","vector":[%d,%d,1]}`, i, i%31, i%37)
		add("/signals", `{"item":"i%d","user":"u%d","signal":"view"}`, i, i%7)
		if i < cancelMany {
			add("/hardnegs", `{"item":"i%d","user":"u1","op":"hide"}`, cancelItems-1-i)
		}
	}
	for _, path := range []string{"/items", "/embeddings", "/signals", "/hardnegs"} {
		for some := range slices.Chunk(records[path], api.MaxRecords) {
			write("POST", path, "["+strings.Join(some, ",")+"]")
		}
	}
	write("PATCH", settingsPath, withRules(`"words":`+pinRule("campaign"), `"shelf":{"filter":"shelf:pinned",`+ruleEffects()+`}`))

	for decode[api.SearchAnswer](t, n.get("/search?limit=0")).Indexing != nil {
		wait, err := n.member.Replica().Begin(command.EncodeWrite(command.Write{Records: []command.Record{command.Index{Most: 256}}}), consensus.AckQuorum)
		if err == nil {
			_, err = wait(t.Context())
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	for i := range cancelMany {
		write("PUT", fmt.Sprint("/collections/c", i), "{}")
		write("POST", fmt.Sprintf("/sources/s%d?from=0", i), `{"kind":"signal","item":"i0","signal":"view"}`+"\n")
	}
	return n
}

// readRoute is one way to send the cases of a path.
type readRoute struct {
	httpd.RouteRow
	cases string       // key in cancelCases
	body  reflect.Type // declares the parameters in the body; nil if there is none
	multi string       // api.MultiRead.Route, for POST /multi
}

// readRoutes returns the data reads in the route table.
func readRoutes() (all []readRoute) {
	search, feed := reflect.TypeFor[api.SearchRequest](), reflect.TypeFor[api.RankRequest]()
	for _, row := range httpd.Routes() {
		path := strings.TrimPrefix(row.Path, "/sharded")
		switch {
		case slices.Contains(constantReads, row.Method+" "+path):
		case path == "/multi":
			all = append(all, readRoute{row, "/search", search, api.RouteSearch}, readRoute{row, "/feed", feed, api.RouteFeed})
		case row.Method == "POST" && path == "/search":
			all = append(all, readRoute{RouteRow: row, cases: path, body: search})
		case row.Runs == "region" || slices.Contains(row.Params, "consistency"):
			all = append(all, readRoute{RouteRow: row, cases: path})
		}
	}
	return all
}

// parameters returns the types of r's parameters by name. Those in the URL are strings.
func (r readRoute) parameters() map[string]reflect.Type {
	all := map[string]reflect.Type{}
	for _, name := range r.Params {
		all[name] = reflect.TypeFor[string]()
	}
	if r.body == nil {
		return all
	}

	for field := range r.body.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		all[name] = field.Type
	}
	return all
}

// request returns the target and the body that send params through r.
func (r readRoute) request(params map[string]string) (target, body string) {
	target = strings.NewReplacer("/items/{id}", "/items/i1", "/users/{id}", "/users/u1").Replace(r.Path)
	if strings.HasPrefix(target, "/sharded") {
		params = maps.Clone(params)
		params["collection"] = api.DefaultCollection
	}
	if r.body == nil {
		query := url.Values{}
		for name, value := range params {
			query.Set(name, value)
		}
		return target + "?" + query.Encode(), ""
	}

	var members []string
	for name, value := range params {
		members = append(members, fmt.Sprintf("%q:%s", name, asJSON(value, r.parameters()[name])))
	}
	body = "{" + strings.Join(members, ",") + "}"
	if r.multi != "" {
		body = fmt.Sprintf(`{"requests":[%[1]s,%[1]s]}`, fmt.Sprintf(`{"route":%q,"params":%s}`, r.multi, body))
	}
	return target, body
}

// asJSON converts a query parameter to a field of type to.
func asJSON(value string, to reflect.Type) string {
	switch to {
	case reflect.TypeFor[string]():
		return strconv.Quote(value)
	case reflect.TypeFor[[]string]():
		return `["` + strings.ReplaceAll(value, ",", `","`) + `"]`
	case reflect.TypeFor[[]float32]():
		return "[" + value + "]"
	}
	return value
}

// params returns c's parameters, and the name of the last one.
func (c cancelCase) params() (all map[string]string, last string) {
	all = map[string]string{}
	for pair := range strings.FieldsFuncSeq(c.query, func(r rune) bool { return r == '&' }) {
		name, value, _ := strings.Cut(pair, "=")
		all[name] = value
		last = name
	}
	return all, last
}

// meter counts the work of one request.
type meter struct {
	cancelAt int  // the check at which the client disconnects, from 1; 0 means never
	traces   bool // count the allocations between all checks, and fill sites

	disconnect  func()
	hasDeadline bool
	response    string

	mu     sync.Mutex // The reads of POST /multi run concurrently.
	checks int
	sites  map[callSite]int // the first check from each site

	allocs     uint64   // by the process, when the current stretch began; 0 before the first one
	longest    uint64   // the most allocations in one stretch
	longestEnd callSite // where that stretch ended
}

// callSite is the top of the stack at a check.
type callSite [8]uintptr

func (s callSite) String() (text string) {
	frames := runtime.CallersFrames(s[:])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		text += fmt.Sprintf(" %s:%d", filepath.Base(frame.File), frame.Line)
	}
	return text
}

// metered is a context that reports its checks to a meter.
type metered struct {
	context.Context
	m *meter
}

func (c metered) Err() error {
	m := c.m
	m.mu.Lock()
	defer m.mu.Unlock()

	m.checks++
	if m.checks == m.cancelAt {
		m.disconnect()
		m.endStretch(callSite{})
	}

	if m.traces {
		var site callSite
		runtime.Callers(3, site[:])
		m.sites[site] = cmp.Or(m.sites[site], m.checks)
		m.endStretch(site)
	}
	return c.Context.Err()
}

// endStretch records the allocations since the last call.
func (m *meter) endStretch(site callSite) {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	if m.allocs > 0 && stats.Mallocs-m.allocs > m.longest {
		m.longest = stats.Mallocs - m.allocs
		m.longestEnd = site
	}
	m.allocs = stats.Mallocs
}

// run sends a request to n, and returns m with its counts.
func (m *meter) run(t *testing.T, n *node, r readRoute, params map[string]string) *meter {
	const timeout = 50 * time.Second // It is never reached.

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	m.disconnect = cancel
	handler := n.server.HandlerWith(func(ctx context.Context) context.Context {
		deadline, ok := ctx.Deadline()
		m.hasDeadline = ok && time.Until(deadline) <= timeout
		return metered{ctx, m}
	})

	target, body := r.request(params)
	request := httptest.NewRequestWithContext(ctx, r.Method, target, strings.NewReader(body))
	request.Header.Set(api.HeaderTimeout, fmt.Sprint(timeout.Milliseconds()))
	response := httptest.NewRecorder()
	handler.ServeHTTP(response, request)

	if m.cancelAt > 0 {
		m.endStretch(callSite{})
	}
	m.response = response.Body.String()
	return m
}

// The test is not parallel, because it counts the allocations of the process.
func TestReads_StopWhenTheirContextEnds(t *testing.T) {
	testenv.Slow(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // It makes ReadMemStats cheap.
	n := startCatalog(t)

	traced := map[string]bool{}
	for _, r := range readRoutes() {
		for _, c := range casesOf(r) {
			// The routes share their code, so only the first one that accepts a case traces it.
			traces := !traced[r.cases+c.query]
			traced[r.cases+c.query] = true

			t.Run(fmt.Sprintf("%s %s %s %.70s", r.Method, r.Path, r.multi, c.query), func(t *testing.T) {
				params, last := c.params()
				if _, continues := params["next"]; continues {
					params["next"] = cursorOf(t, n, r, params)
				}
				checks := checkCancellation(t, n, r, params, traces)
				if c.addsChecks == 0 {
					return
				}

				delete(params, last)
				if last == "near" {
					delete(params, "place") // It is invalid on its own.
				}
				new(meter).run(t, n, r, params) // Fill the caches.
				if added := checks - new(meter).run(t, n, r, params).checks; added < c.addsChecks {
					t.Errorf("%s adds %d checks of the context, want at least %d", last, added, c.addsChecks)
				}
			})
		}
	}
}

// checkCancellation cancels a read at its first, middle and last check, and with traces, at each call site too. It returns how
// many checks the whole read makes.
func checkCancellation(t *testing.T, n *node, r readRoute, params map[string]string, traces bool) int {
	new(meter).run(t, n, r, params) // Fill the caches, so that all further runs are alike.

	// The member's background work also allocates, so a high count must be reproducible.
	measure := func(cancelAt int, traces bool) (m *meter) {
		for range 3 {
			m = (&meter{cancelAt: cancelAt, traces: traces, sites: map[callSite]int{}}).run(t, n, r, params)
			if m.longest <= maxUncheckedAllocs {
				break
			}
		}
		return m
	}

	whole := measure(0, traces)
	switch {
	case strings.Contains(whole.response, `"code":`):
		t.Fatalf("the read failed: %.400s", whole.response)
	case !whole.hasDeadline:
		t.Fatal("the read does not have the caller's deadline")
	case whole.longest > maxUncheckedAllocs:
		t.Errorf("%d allocations without a check of the context, before%v", whole.longest, whole.longestEnd)
	}

	points := slices.AppendSeq([]int{1, whole.checks/2 + 1, max(whole.checks, 1)}, maps.Values(whole.sites))
	for _, at := range points {
		m := measure(at, false)
		timedOut := strings.Contains(m.response, string(api.CodeReadTimeout))
		mayFinish := at > 1 && m.response == whole.response

		switch {
		case !timedOut && !mayFinish:
			t.Fatalf("cancelled at check %d of %d, the read responded with %.200s", at, whole.checks, m.response)
		case m.checks-at > maxLateChecks:
			t.Fatalf("cancelled at check %d of %d, the read made %d more", at, whole.checks, m.checks-at)
		case timedOut && m.longest > maxUncheckedAllocs:
			t.Fatalf("cancelled at check %d of %d, the read made %d more allocations", at, whole.checks, m.longest)
		}
	}

	if again := new(meter).run(t, n, r, params); again.response != whole.response {
		t.Errorf("after the cancellations, the response is %.200s, want %.200s", again.response, whole.response)
	}
	return whole.checks
}

// casesOf returns the cases whose parameters r accepts.
func casesOf(r readRoute) []cancelCase {
	declared := r.parameters()
	return slices.DeleteFunc(cancelCases()[r.cases], func(c cancelCase) bool {
		params, _ := c.params()
		maps.DeleteFunc(params, func(name, _ string) bool { return declared[name] != nil })
		return len(params) > 0
	})
}

// cursorOf returns the cursor of the first page.
func cursorOf(t *testing.T, n *node, r readRoute, params map[string]string) string {
	var page struct {
		Next      string
		Responses []struct{ Body struct{ Next string } }
	}
	first := maps.Clone(params)
	delete(first, "next")
	if err := json.Unmarshal([]byte(new(meter).run(t, n, r, first).response), &page); err != nil {
		t.Fatal(err)
	}

	for _, response := range page.Responses {
		page.Next = cmp.Or(page.Next, response.Body.Next)
	}
	if page.Next == "" {
		t.Fatal("the first page has no cursor")
	}
	return page.Next
}

func TestReads_HaveACancellationCaseForEveryParameter(t *testing.T) {
	t.Parallel()
	for _, r := range readRoutes() {
		cases := casesOf(r)
		if len(cases) == 0 {
			t.Errorf("%s %s is in neither cancelCases nor constantReads", r.Method, r.Path)
		}

		covered := maps.Clone(workless)
		for _, c := range cases {
			params, _ := c.params()
			maps.Copy(covered, params)
		}
		for name := range r.parameters() {
			if _, ok := covered[name]; !ok {
				t.Errorf("the parameter %s of %s %s is in neither cancelCases nor workless", name, r.Method, r.Path)
			}
		}
	}
}
