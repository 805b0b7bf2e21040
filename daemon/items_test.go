package daemon

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// shelf is a collection of a running cluster, which is used through a follower.
type shelf struct {
	*testing.T
	url, name string
}

// send returns the status and the body of a request about the collection. key is its idempotency key, if any. It repeats the
// request while that has had no effect and may succeed later.
func (s shelf) send(method, path, query, body, key string) (int, string) {
	status, text := s.sendOnce(method, path, query, body, key)
	poll := time.NewTicker(10 * time.Millisecond) // Some refusals come at once, such as that of an index that is behind.
	defer poll.Stop()
	for end := time.Now().Add(time.Minute); (status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable) && time.Now().Before(end); {
		<-poll.C
		status, text = s.sendOnce(method, path, query, body, key)
	}
	return status, text
}

func (s shelf) sendOnce(method, path, query, body, key string) (int, string) {
	if strings.HasPrefix(path, "/items/") || method == "GET" {
		query += "&collection=" + s.name
	}
	if method == "GET" {
		query += "&consistency=linearizable"
	}
	req, err := http.NewRequestWithContext(s.Context(), method, s.url+path+"?"+query, strings.NewReader(strings.ReplaceAll(body, "HERE", `"collection":"`+s.name+`"`)))
	if err != nil {
		return 0, err.Error()
	}
	req.Close = true
	if key != "" {
		req.Header.Set("Idempotency-Key", s.name+key)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(text)
}

// ok sends a request that must succeed, and decodes its response.
func (s shelf) ok(method, path, query, body string, into any) {
	s.Helper()
	status, text := s.send(method, path, query, body, "")
	if status/100 != 2 || into != nil && json.Unmarshal([]byte(text), into) != nil {
		s.Errorf("%s %s?%s: %d %s", method, path, query, status, text)
	}
}

func (s shelf) refuses(method, path, query, body, key string, code api.Code) {
	s.Helper()
	if status, text := s.send(method, path, query, body, key); !strings.Contains(text, `"code":"`+string(code)+`"`) {
		s.Errorf("%s %s?%s %s: %d %s, want %s", method, path, query, api.Shortened(body), status, text, code)
	}
}

func (s shelf) attrs(id string) string {
	s.Helper()
	var item api.ItemAnswer
	s.ok("GET", "/items/"+id, "", "", &item)
	return string(item.Attrs)
}

// fill writes n items with the attribute n, and returns their ids in order.
func (s shelf) fill(prefix string, n int) (ids []string) {
	var items []string
	for i := range n {
		ids = append(ids, fmt.Sprintf("%s%05d", prefix, i))
		items = append(items, fmt.Sprintf(`{HERE,"id":%q,"n":%d,"set":%q}`, ids[i], i, prefix))
	}
	s.ok("POST", "/items", "", "["+strings.Join(items, ",")+"]", nil)
	return ids
}

// walk returns the ids on all pages of a list. It calls between after each page.
func (s shelf) walk(query string, between func(page api.ItemList)) (ids []string) {
	s.Helper()
	for next := ""; ; {
		var page api.ItemList
		s.ok("GET", "/items", query+next, "", &page)
		for _, item := range page.Items {
			ids = append(ids, item.ID)
		}
		if between != nil {
			between(page)
		}
		if page.Next == "" {
			return ids
		}
		next = "&next=" + page.Next
	}
}

func TestItems_AreManaged(t *testing.T) {
	testenv.Slow(t)
	r := startWith(t, "", patient, "us-east", "us-west", "ap-south")
	_, others := r.leader()
	for name, sharded := range map[string]bool{"whole": false, "parts": true} {
		r.must(others[0], "PUT", "/collections/"+name, fmt.Sprintf(`{"sharded":%t,"half_life":"87600h","attributes":{"year":"number"},
			"signals":{"view":{"weight":1},"shown":{"means":"seen"},"less":{"means":"dislike"}}}`, sharded), nil)
	}
	r.untilCopies(0)
	for _, name := range []string{"whole", "parts"} {
		// The tests share the collection, so their order is fixed.
		run := func(what string, test func(shelf)) {
			t.Run(name+"/"+what, func(t *testing.T) { test(shelf{t, "http://" + r.at[others[0]].http, name}) })
		}
		run("history", showsHistory)
		run("patch", patchesItems)
		run("races", patchesAtomically)
		run("list", listsItems)
		run("delete", deletesItems)
		run("merge", mergesItems)
		run("merge races", mergesAtomically)
	}
}

func listsItems(s shelf) {
	all := s.fill("l", 120)
	pages := 0
	got := s.walk("filter=set:l&limit=30&fields=n", func(page api.ItemList) {
		pages++
		if len(page.Items) != 30 {
			s.Fatalf("page %d has %d items", pages, len(page.Items))
		}
		if first := page.Items[0]; string(first.Attrs) != fmt.Sprintf(`{"n":%d}`, (pages-1)*30) || first.Version == 0 {
			s.Errorf("page %d begins with %s in version %d", pages, first.Attrs, first.Version)
		}
		s.ok("DELETE", "/items/"+page.Items[29].ID, "", "", nil) // neither shifts the list nor invalidates the cursor
		if page.Next != "" {
			s.refuses("GET", "/items", "filter=set:x&next="+page.Next, "", "", api.CodeBadRequest)
		}
	})
	if !slices.Equal(got, all) {
		s.Errorf("the pages have %q, want %q", got, all)
	}
	if got := s.walk("limit=2&filter=set:l,n:7|100..102", nil); !slices.Equal(got, []string{"l00007", "l00100", "l00101", "l00102"}) {
		s.Errorf("the filter selects %q", got)
	}
	s.refuses("GET", "/items", "next=abc", "", "", api.CodeBadRequest)
	s.refuses("GET", "/items", "limit=1001", "", "", api.CodeBadRequest)
}

func showsHistory(s shelf) {
	s.fill("h", 6)
	signal := func(item, typ string, day int) string {
		return fmt.Sprintf(`{HERE,"user":"ada","item":%q,"signal":%q,"ts":"2020-01-%02dT00:00:00Z"}`, item, typ, day)
	}
	s.ok("POST", "/signals", "", "["+strings.Join([]string{
		signal("h00000", "view", 3), signal("h00001", "view", 1), signal("h00001", "less", 4), signal("h00002", "shown", 2),
		signal("later", "view", 5), signal("h00003", "view", 6),
	}, ",")+"]", nil)
	s.ok("DELETE", "/items/h00003", "", "", nil)
	for _, op := range []string{`"h00004","op":"hide"`, `"h00005","op":"hide"`, `"h00000","op":"hide"`, `"h00001","op":"hide"`, `"h00004","op":"unhide"`} {
		s.ok("POST", "/hardnegs", "", `{HERE,"user":"ada","item":`+op+`}`, nil)
	}
	s.ok("POST", "/hardnegs", "", `{HERE,"user":"adb","item":"h00002","op":"hide"}`, nil)
	var got []string
	for next := ""; ; {
		var h api.UserHistory
		s.ok("GET", "/users/ada", "limit=2"+next, "", &h)
		got = append(got, fmt.Sprint(h.Interests, h.Seen, h.Dislikes))
		for _, x := range h.Interactions {
			got = append(got, fmt.Sprint(x.Item, " ", x.Means, " ", x.TS.Day()))
		}
		for _, x := range h.Hidden {
			got = append(got, x.Item+" hidden")
		}
		next = "&next=" + h.Next
		if h.Next == "" {
			break
		}
	}
	want := []string{
		"2 1 1", "later interest 5", "h00001 dislike 4", "h00000 hidden", "h00001 hidden",
		"2 1 1", "h00000 interest 3", "h00002 seen 2", "h00005 hidden",
	}
	if !slices.Equal(got, want) {
		s.Errorf("the history is %q, want %q", got, want)
	}
	if status, text := s.send("GET", "/users/nobody", "", "", ""); status != 200 || !strings.Contains(text, `"interactions":[],"hidden":[]`) {
		s.Errorf("an unknown user: %d %s", status, text)
	}
}

func patchesItems(s shelf) {
	s.ok("POST", "/items", "", `{HERE,"id":"p","title":"Heat","cast":{"lead":"Al","other":"Bob"},"draft":true}`, nil)
	patch := `{"title":"Zebra","cast":{"other":null},"draft":null,"year":1995}`
	status, first := s.send("PATCH", "/items/p", "", patch, "k")
	const want = `{"cast":{"lead":"Al"},"title":"Zebra","year":1995}`
	if got := s.attrs("p"); status != 200 || got != want {
		s.Fatalf("%d %s; the item is %s, want %s", status, first, got, want)
	}
	for word, n := range map[string]int{"zebra": 1, "heat": 0} {
		var found api.SearchAnswer
		if s.ok("GET", "/search", "require=complete&q="+word, "", &found); len(found.Results) != n {
			s.Errorf("%s finds %d items, want %d", word, len(found.Results), n)
		}
	}
	if _, lines := request(s, "GET", s.url+"/feeds/default/events?item=p&limit=1000&collection="+s.name, ""); strings.Count(lines, `"kind":"item"`) != 2 || !strings.Contains(lines, `"attrs":`+want) {
		s.Errorf("the change feed has\n%s", lines)
	}

	s.refuses("PATCH", "/items/p", "", `{"year":"soon"}`, "", api.CodeAttributeMismatch)
	s.refuses("PATCH", "/items/p", "", `{"year":1}`, "k", api.CodeKeyMismatch)
	s.refuses("PATCH", "/items/none", "", `{"year":1}`, "", api.CodeNotFound)
	half := strings.Repeat("x", api.MaxItemBytes/2)
	s.ok("PATCH", "/items/p", "", `{"year":2000,"a":"`+half+`"}`, nil)
	s.refuses("PATCH", "/items/p", "", `{"b":"`+half+`"}`, "", api.CodeTooLarge)

	index := func(text string) string { before, _, _ := strings.Cut(text, ","); return before }
	if status, again := s.send("PATCH", "/items/p", "", patch, "k"); status != 200 || index(again) != index(first) || !strings.Contains(s.attrs("p"), `"year":2000`) {
		s.Errorf("a repetition: %d %s, want %s and no effect", status, again, first)
	}
	s.ok("DELETE", "/items/p", "", "", nil)
	if status, again := s.send("PATCH", "/items/p", "", patch, "k"); status != 200 || index(again) != index(first) {
		s.Errorf("a repetition for a deleted item: %d %s, want %s", status, again, first)
	}
	s.refuses("GET", "/items/p", "", "", "", api.CodeNotFound)
}

func patchesAtomically(s shelf) {
	s.ok("POST", "/items", "", `{HERE,"id":"r"}`, nil)
	var running sync.WaitGroup
	for i := range 24 {
		running.Go(func() { s.ok("PATCH", "/items/r", "", fmt.Sprintf(`{"a%d":true}`, i), nil) })
	}
	running.Wait()
	if got := s.attrs("r"); strings.Count(got, "true") != 24 {
		s.Errorf("24 patches leave %s", got)
	}
	// In either order, a patch must not undo a replacement, and a deletion by filter must not delete what no longer matches.
	for i := range 12 {
		running.Go(func() { s.ok("PATCH", "/items/r", "", `{"patched":true}`, nil) })
		s.ok("POST", "/items", "", fmt.Sprintf(`{HERE,"id":"r","state":"old%d"}`, i), nil)
		running.Wait()
		if got := s.attrs("r"); !strings.Contains(got, fmt.Sprintf(`"old%d"`, i)) {
			s.Fatalf("replacement %d is lost: %s", i, got)
		}
		running.Go(func() { s.ok("POST", "/deletions", "", fmt.Sprintf(`{HERE,"filter":"state:old%d"}`, i), nil) })
		s.ok("POST", "/items", "", `{HERE,"id":"r","state":"new"}`, nil)
		running.Wait()
		if got := s.attrs("r"); got != `{"state":"new"}` {
			s.Fatalf("after deletion %d the item is %q", i, got)
		}
	}
}

func deletesItems(s shelf) {
	all := s.fill("d", api.MaxDeleted+110)
	left := func() []string { return s.walk("limit=1000&filter="+url.QueryEscape("set:d"), nil) }
	remove := func(body string, matched, deleted int, more bool) (next string) {
		s.Helper()
		var d api.Deletion
		if s.ok("POST", "/deletions", "", "{HERE,"+body+"}", &d); d.Matched != matched || d.Deleted != deleted || more != (d.Next != "") {
			s.Fatalf("%s: %+v, want %d matched and %d deleted", body, d, matched, deleted)
		}
		return d.Next
	}
	for _, body := range []string{`"filter":""`, `"filter":" "`, `"ids":[]`, `"ids":[""]`, `"ids":["a"],"filter":"n:1"`, `"filter":"n:"`, `"filtre":"n:1"`} {
		s.refuses("POST", "/deletions", "", "{HERE,"+body+"}", "", api.CodeBadRequest)
	}
	s.refuses("POST", "/deletions", "", `{HERE,"filter":"n:1"}`, "d", api.CodeBadRequest)
	const ids, filter = `"ids":["d00009","none","d00008","d00009"]`, `"filter":"set:d,n:5.."`
	remove(ids+`,"dry_run":true`, 2, 0, false)
	remove(filter+`,"dry_run":true`, 1105, 0, false)
	if got := left(); !slices.Equal(got, all) {
		s.Fatalf("dry runs and refusals leave %d of %d items", len(got), len(all))
	}
	remove(ids, 2, 2, false)
	next := remove(filter, 1000, 1000, true)
	remove(filter+`,"next":"`+next+`"`, 103, 103, false)
	remove(filter, 0, 0, false)
	if got := left(); !slices.Equal(got, all[:5]) {
		s.Errorf("%q are left, want %q", got, all[:5])
	}
	for _, deleted := range []string{`"deleted":1`, `"deleted":0`} {
		if _, text := s.send("POST", "/deletions", "", `{HERE,"ids":["d00000"]}`, "d"); !strings.Contains(text, deleted) {
			s.Errorf("with a key: %s, want %s", text, deleted)
		}
		s.fill("d", 1)
	}

	refusesMistakenNegations(s)
}

// refusesMistakenNegations stores the deciding values in a single item, so that only one shard has them.
func refusesMistakenNegations(s shelf) {
	for i := range 12 {
		s.ok("POST", "/items", "", fmt.Sprintf(`{HERE,"id":"neg%d","keep":"True","cost":"$19","tenant":"bolt","brand":"bolt"}`, i), nil)
	}
	s.ok("POST", "/items", "", `{HERE,"id":"negz","keep":"False","tenant":"acme","brand":"Bolt"}`, nil)

	for _, negation := range []string{"-keep:true", "-tenant:true", "-cost:<20|abc", "-tenant:Acme", "-id:NEGZ"} {
		s.refuses("POST", "/deletions", "", `{HERE,"filter":"keep:*,`+negation+`"}`, "", api.CodeBadRequest)
	}

	for _, step := range []struct {
		negation string
		deleted  int
	}{{"-brand:Bolt", 12}, {"-tenant:archived", 1}} {
		var d api.Deletion
		s.ok("POST", "/deletions", "", `{HERE,"filter":"keep:*,`+step.negation+`"}`, &d)
		if d.Deleted != step.deleted {
			s.Errorf("%s gives %+v, want %d deleted", step.negation, d, step.deleted)
		}
	}
}
