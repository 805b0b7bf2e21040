package httpd_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// growingBlog is a cluster whose key blog is limited to the default collection until it gains comments.
type growingBlog struct {
	t     *testing.T
	nodes []*node
	grown *atomic.Bool
}

var asBlog = []string{"Authorization", "Bearer blog"}

func startGrowingBlog(t *testing.T, names ...string) growingBlog {
	b := growingBlog{t: t, grown: &atomic.Bool{}}
	b.nodes = start(t, options{
		peerKey: []byte("secret"), grown: b.grown,
		keys: map[string]auth.Principal{
			"admin": {Name: "admin", Roles: auth.Roles()},
			"blog":  {Name: "blog", Roles: auth.CollectionRoles(), Collections: []string{api.DefaultCollection}},
		},
	}, names...)

	b.operate("PUT", "/collections/comments", `{}`)
	b.operate("PUT", "/collections/payroll", `{}`)
	b.operate("PUT", "/feeds/blog", `{"collections":["default"]}`)
	return b
}

func (b growingBlog) operate(method, path, body string) {
	b.t.Helper()
	if g := b.nodes[0].do(method, path, body, "Authorization", "Bearer admin"); g.status >= http.StatusMultipleChoices {
		b.t.Fatalf("%s %s: %d %s", method, path, g.status, g.body)
	}
}

func (b growingBlog) put(collection, id string) {
	b.t.Helper()
	b.operate("POST", "/items", fmt.Sprintf(`{"collection":%q,"id":%q}`, collection, id))
}

// itemsUntil returns the items of a stream up to the one called last, or up to the line that ends the stream.
func itemsUntil(t *testing.T, lines *bufio.Scanner, last string) (items []string, end *api.Change) {
	t.Helper()
	for lines.Scan() {
		var c api.Change
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			t.Fatal(err)
		}
		if c.Kind == api.KindEnd {
			return items, &c
		}
		if c.Kind == api.KindItem {
			items = append(items, c.Item)
		}
		if c.Item == last {
			return items, nil
		}
	}
	t.Fatalf("the stream broke after %q: %v", items, lines.Err())
	return nil, nil
}

func TestChangeFeed_DeliversACollectionThatItsKeyGains(t *testing.T) {
	t.Parallel()
	for _, name := range []string{api.DefaultFeed, "blog"} {
		b := startGrowingBlog(t, "a")
		lines := bufio.NewScanner(b.nodes[0].open("/feeds/"+name+"/events?follow&mode=low-latency", asBlog...).Body)
		b.put(api.DefaultCollection, "first")
		itemsUntil(t, lines, "first")

		b.grown.Store(true)
		b.operate("PUT", "/feeds/blog", `{"collections":["default","comments"]}`)
		b.put("comments", "comment")
		b.put("payroll", "salary")
		b.put(api.DefaultCollection, "last")

		if items, end := itemsUntil(t, lines, "last"); !slices.Equal(items, []string{"comment", "last"}) {
			t.Errorf("the feed %s delivers %q, and ends with %+v", name, items, end)
		}
	}
}

func TestChangeFeed_EndsBeforeAChangeThatItsKeyMayNotSee(t *testing.T) {
	t.Parallel()
	b := startGrowingBlog(t, "a")
	lines := bufio.NewScanner(b.nodes[0].open("/feeds/blog/events?follow", asBlog...).Body)
	b.put(api.DefaultCollection, "first")
	itemsUntil(t, lines, "first")

	b.operate("PUT", "/feeds/blog", `{"collections":["default","comments"]}`)
	b.put("comments", "comment")
	b.put(api.DefaultCollection, "last")

	items, end := itemsUntil(t, lines, "last")
	if len(items) > 0 || end == nil || end.Problem.Code != api.CodeNotAllowed {
		t.Fatalf("the feed delivers %q, and ends with %+v", items, end)
	}

	// Once the key has grown too, the consumer continues without a gap.
	b.grown.Store(true)
	lines = bufio.NewScanner(b.nodes[0].open("/feeds/blog/events?after="+end.ID, asBlog...).Body)
	if items, _ := itemsUntil(t, lines, "last"); !slices.Equal(items, []string{"comment", "last"}) {
		t.Errorf("after its end, the feed delivers %q", items)
	}
}

func TestSubscribe_ServesACollectionThatItsKeyGains(t *testing.T) {
	t.Parallel()
	b := startGrowingBlog(t, "a")
	from, to := io.Pipe()
	defer func() { _ = to.Close() }()
	req, err := http.NewRequestWithContext(t.Context(), "POST", "http://"+b.nodes[0].addr+"/feeds/default/subscribe", from)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set(asBlog[0], asBlog[1])

	subscribe := func(line string) { go func() { _, _ = io.WriteString(to, line+"\n") }() }
	subscribe(`{"sub":"posts","collection":"default"}`)
	resp, err := b.nodes[0].http.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()

	b.grown.Store(true)
	subscribe(`{"sub":"comments","collection":"comments"}`)
	lines := bufio.NewScanner(resp.Body)
	for began := false; !began; {
		var c api.Change
		if !lines.Scan() || json.Unmarshal(lines.Bytes(), &c) != nil || c.Kind == api.KindEnd {
			t.Fatalf("the subscription did not begin: %s", lines.Text())
		}
		began = c.Sub == "comments"
	}

	b.put("comments", "comment")
	if items, end := itemsUntil(t, lines, "comment"); end != nil {
		t.Errorf("the gateway delivers %q, and ends with %+v", items, end.Problem)
	}
}

func TestIngest_FollowsAKeyThatGainsACollection(t *testing.T) {
	t.Parallel()
	b := startGrowingBlog(t, "a", "b")
	direct := b.nodes[0].ingest("", asBlog...)
	forwarded := b.nodes[1].ingest("", asBlog...)
	const comment = `{"kind":"item","collection":"comments","id":"comment"}`

	b.grown.Store(true)
	direct.send(comment, `{"kind":"item","collection":"payroll","id":"salary"}`)
	if refused := direct.until(3); len(refused) != 1 || refused[0].Line != 3 {
		t.Errorf("the leader refuses %+v, want only the line for payroll", refused)
	}

	// The leader has only the scope that the follower sent when the stream began. The stream ends as it does when the
	// leader changes, so the client sends the unacknowledged lines again.
	forwarded.send(comment)
	if e := forwarded.end(); e.Acked != 1 || e.Problem == nil || e.Problem.Code != api.CodeOutcomeUnknown {
		t.Errorf("the follower's stream ends with %+v, problem %+v", e, e.Problem)
	}
}
