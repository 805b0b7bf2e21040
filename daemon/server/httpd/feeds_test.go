package httpd_test

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// lastLine returns the last line of a feed.
func lastLine(t *testing.T, g got) (c api.Change) {
	t.Helper()
	lines := strings.Split(strings.TrimSpace(string(g.body)), "\n")
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &c); err != nil || g.status != http.StatusOK {
		t.Fatalf("%d %s: %v", g.status, g.body, err)
	}
	return c
}

// A position that this member's log no longer reaches is served from another member. It is refused as compacted only
// if no member has it, and for the time being if one that may have it does not respond.
func TestFeeds_AnotherMemberHasALongerLog(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{}, "a", "b")
	a, b := nodes[0], nodes[1]
	b.member.Lead(2, 2)
	start := lastLine(t, b.do("GET", "/feeds/default/events", "")).ID
	for _, id := range []string{"x", "y", "z"} { // entries 2 to 4
		for _, n := range nodes {
			if g := n.do("POST", "/items", `{"id":"`+id+`"}`); g.status != http.StatusCreated {
				t.Fatalf("%d %s", g.status, g.body)
			}
		}
	}
	path := "/feeds/default/events?after=" + start
	want := a.do("GET", path, "")
	b.member.Compact(4)
	g := b.do("GET", path, "")
	if string(g.body) != string(want.body) || g.header.Get(api.HeaderMember) != "a" || strings.Count(string(g.body), "\n") != 4 {
		t.Errorf("%s has\n%swant that of a\n%s", g.header.Get(api.HeaderMember), g.body, want.body)
	}
	wantProblem(t, b.forwarded("GET", path, ""), api.CodeCompacted)

	a.member.Compact(3)
	p := wantProblem(t, b.do("GET", path, ""), api.CodeCompacted)
	if c := lastLine(t, b.do("GET", "/feeds/default/events?after="+p.Floor, "")); *c.Events != 2 {
		t.Errorf("after the floor %s: %d changes, want the 2 that a has", p.Floor, *c.Events)
	}
	if err := a.server.Stop(t.Context()); err != nil && !errors.Is(err, http.ErrServerClosed) {
		t.Fatal(err)
	}
	p = wantProblem(t, b.do("GET", path, ""), api.CodeMemberUnreached)
	if !strings.Contains(p.Detail, "a may have them") {
		t.Errorf("detail %q, want the member that did not respond", p.Detail)
	}
}

// A gateway follows many items on one connection. Its subscriptions come and go.
func TestFeeds_ManySubscriptions(t *testing.T) {
	t.Parallel()
	for _, expect := range []string{"", "100-continue"} { // which curl asks for
		t.Run(expect, func(t *testing.T) {
			t.Parallel()
			manySubscriptions(t, expect)
		})
	}
}

// The refusal leaves the body unread, and the member would take those bytes for the next request on the connection.
func TestFeeds_ARefusedSubscriptionEndsItsConnection(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	req, err := http.NewRequestWithContext(t.Context(), "POST", "http://"+n.addr+"/feeds/unknown/subscribe", strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}

	resp, err := n.http.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusNotFound || !resp.Close {
		t.Errorf("the status is %d, and the connection ends: %t; want 404 and its end", resp.StatusCode, resp.Close)
	}
}

func manySubscriptions(t *testing.T, expect string) {
	n := start(t, options{}, "a")[0]
	from, to := io.Pipe()
	defer to.Close()
	send := func(lines string) {
		if _, err := io.WriteString(to, lines); err != nil {
			t.Error(err)
		}
	}
	go send(`{"sub":"c1","item":"x"}` + "\n")
	req, err := http.NewRequestWithContext(t.Context(), "POST", "http://"+n.addr+"/feeds/default/subscribe?kind=item", from)
	if err != nil {
		t.Fatal(err)
	}
	if expect != "" {
		req.Header.Set("Expect", expect)
	}
	resp, err := n.http.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	want := func(sub, kind, item string) (c api.Change) {
		t.Helper()
		for c.Sub == "" && c.Kind != api.KindEnd { // the others are about the connection
			if c = (api.Change{}); !lines.Scan() || json.Unmarshal(lines.Bytes(), &c) != nil {
				t.Fatalf("%s: %v", lines.Bytes(), lines.Err())
			}
		}
		if c.Sub != sub || c.Kind != kind || c.Item != item {
			t.Errorf("%s, want %s %s %s", lines.Bytes(), sub, kind, item)
		}
		return c
	}
	first := want("c1", api.KindResolved, "")
	put := func(id string) {
		if g := n.do("POST", "/items", `{"id":"`+id+`"}`); g.status != http.StatusCreated {
			t.Fatalf("%d %s", g.status, g.body)
		}
	}
	put("y")
	put("x")
	want("c1", api.KindItem, "x")
	send(`{"sub":"c1","end":true}` + "\n" + `{"sub":"c2","item":"y","after":"` + first.ID + `"}` + "\n")
	want("c2", api.KindItem, "y")
	want("c2", api.KindResolved, "")

	for line, field := range map[string]string{
		`{"itme":"x","sub":"bad"}`:                                   "itme",
		`{"item":true,"sub":"bad"}`:                                  "item",
		`{"sub":"bad","after":"yesterday"}`:                          "after",
		`{"sub":"bad","after":"` + first.ID + `@0100"}`:              "after",
		`{"sub":"bad","user":"` + strings.Repeat("u", 999) + `"}`:    "user",
		`{"sub":"bad","item":"` + strings.Repeat("i", 70_000) + `"}`: "",
	} {
		send(line + "\n")
		if end := want("bad", api.KindEnd, ""); end.Problem == nil || end.Problem.Field != field {
			t.Errorf("%.60s ends with %+v, want an error about %s", line, end.Problem, field)
		}
	}
	send(`{"sub":"c3"}` + "\n")
	want("c3", api.KindResolved, "")

	send(`{"item":"z"}` + "\n")
	if end := want("", api.KindEnd, ""); end.Problem == nil || end.Problem.Field != "sub" {
		t.Errorf("a subscription without a name: %+v", end.Problem)
	}
	if got := n.metric("tidal_feed_changes_total"); got != 2 {
		t.Errorf("%v changes were sent, want 2", got)
	}
}

// A member serves a limited number of streams, and says so to the next client.
func TestFeeds_LimitOfStreams(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	var streams []*http.Response
	for range api.MaxFeedStreams {
		req, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+n.addr+"/feeds/default/events?follow", nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := n.http.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		streams = append(streams, resp)
	}
	wantProblem(t, n.do("GET", "/feeds/default/events?follow", ""), api.CodeOverloaded)
	if open := n.metric("tidal_feed_streams"); open != api.MaxFeedStreams {
		t.Errorf("%v streams are open, want %d", open, api.MaxFeedStreams)
	}
	for _, s := range streams {
		s.Body.Close()
	}
}
