package httpd_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/server/httpd"
	"github.com/tidaldb/tidal/testenv"
)

func wantStatus(t *testing.T, g got, status int) got {
	t.Helper()
	if g.status != status {
		t.Fatalf("got %d %s, want %d", g.status, g.body, status)
	}
	return g
}

// tagAt returns the entity tag of path on n.
func tagAt(t *testing.T, n *node, path string) string {
	t.Helper()
	return wantStatus(t, n.get(path), http.StatusOK).header.Get("ETag")
}

var wildcard = regexp.MustCompile(`\{\w+\}`)

// The second request on a connection is served only after the handler of the first has returned.
func TestHead_EndsOnEveryRoute(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	b := start(t, options{peerKey: []byte("secret")}, "a", "b")[1]
	for _, rt := range httpd.Routes() {
		if rt.Method != http.MethodGet {
			continue
		}
		for _, prefix := range []string{"", "/relay/a"} {
			for _, query := range []string{"", "?follow=true", "?region=a"} {
				target := prefix + wildcard.ReplaceAllString(rt.Path, "default") + query
				if err := headThenGet(b.addr, target); err != nil {
					t.Errorf("HEAD %s: %v", target, err)
				}
			}
		}
	}
}

func headThenGet(addr, target string) error {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		return err
	}
	responses := bufio.NewReader(conn)
	for _, req := range [][2]string{{http.MethodHead, target}, {http.MethodGet, "/healthz"}} {
		if _, err := fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: %s\r\n\r\n", req[0], req[1], addr); err != nil {
			return err
		}
		resp, err := http.ReadResponse(responses, &http.Request{Method: req[0]})
		if err != nil {
			return fmt.Errorf("%s: %w", req[0], err)
		}
		if err := resp.Body.Close(); err != nil || resp.StatusCode == http.StatusInternalServerError {
			return fmt.Errorf("%s: status %d, error %v", req[0], resp.StatusCode, err)
		}
		if resp.Close { // The connection, too, ends only after the handler has returned.
			_, err := io.Copy(io.Discard, responses)
			return err
		}
	}
	return nil
}

func TestConditions_OfReads(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{peerKey: []byte("secret")}, "a", "b")
	a, b := nodes[0], nodes[1]
	a.do("POST", "/items", `{"id":"i"}`)
	for _, path := range []string{"/items/i?region=a", "/relay/a/items/i", "/collections/default?region=a", "/collections/default", "/api/v1/events"} {
		tag := tagAt(t, b, path)
		for _, tc := range []struct {
			header, value string
			want          int
		}{
			{"If-None-Match", tag, 304}, {"If-None-Match", `"a,b", W/` + tag, 304}, {"If-None-Match", "*", 304},
			{"If-None-Match", `"0"`, 200}, {"If-None-Match", "unquoted", 200},
			{"If-Match", `"0",` + tag, 200}, {"If-Match", "*", 200}, {"If-Match", "W/" + tag, 412}, {"If-Match", `"0"`, 412},
		} {
			for _, method := range []string{"GET", "HEAD"} {
				if g := b.do(method, path, "", tc.header, tc.value); g.status != tc.want || g.header.Get("ETag") != tag {
					t.Errorf("%s %s with %s: %s = %d with the tag %s, want %d and %s", method, path, tc.header, tc.value, g.status, g.header.Get("ETag"), tc.want, tag)
				}
			}
		}
	}
	wantProblem(t, a.get("/items/none", "If-None-Match", "*"), api.CodeNotFound)
}

func TestConditions_ASignalOutdatesACopyButNotAChange(t *testing.T) {
	t.Parallel()
	a := start(t, options{}, "a")[0]
	a.do("POST", "/items", `{"id":"i"}`)
	for _, write := range [][2]string{{"/signals", `{"item":"i","signal":"view"}`}, {"/embeddings", `{"item":"i","vector":[1]}`}} {
		item, collection := tagAt(t, a, "/items/i"), tagAt(t, a, "/collections/default")
		wantStatus(t, a.do("POST", write[0], write[1]), 204)
		wantStatus(t, a.get("/items/i", "If-None-Match", item), 200)
		wantStatus(t, a.get("/collections/default", "If-None-Match", collection), 200)
		wantStatus(t, a.do("PATCH", "/items/i", `{"n":1}`, "If-Match", item), 200)
	}
}

func TestConditions_OfChanges(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{peerKey: []byte("secret")}, "a", "b")
	a, b := nodes[0], nodes[1]
	a.member.Activate(t, ident.Eager)
	for _, tc := range []struct{ method, path, body, target string }{
		{"POST", "/items", `{"id":"i","n":1}`, "/items/i"},
		{"POST", "/items?ack=leader", `[{"id":"i","n":1}]`, "/items/i"},
		{"PATCH", "/items/i", `{"n":1}`, "/items/i"},
		{"DELETE", "/items/i", "", "/items/i"},
		{"PUT", "/collections/c", `{"half_life":"2h","signals":{}}`, "/collections/c"},
		{"PATCH", "/collections/c", `{"half_life":"2h"}`, "/collections/c"},
		{"DELETE", "/collections/c", "", "/collections/c"},
	} {
		for _, prefix := range []string{"", "/relay/a"} {
			a.do("POST", "/items", `{"id":"i"}`)
			a.do("PUT", "/collections/c", `{"half_life":"1h","signals":{}}`)
			tag, path := tagAt(t, a, tc.target), prefix+tc.path
			for _, h := range [][]string{
				{"If-Match", `"0"`}, {"If-Match", `W/"0"`}, {"If-None-Match", "*"}, {"If-None-Match", `"0", W/` + tag},
				{"If-Match", tag, "If-None-Match", tag},
			} {
				wantProblem(t, b.do(tc.method, path, tc.body, h...), api.CodePreconditionFailed)
			}
			for _, bad := range []string{"", "17", `"1" "2"`, `*, "1"`, `"1`, `w/"1"`} {
				wantProblem(t, b.do(tc.method, path, tc.body, "If-Match", bad), api.CodeBadRequest)
				wantProblem(t, b.do(tc.method, path, tc.body, "If-None-Match", bad), api.CodeBadRequest)
			}
			wantStatus(t, a.get(tc.target, "If-None-Match", tag), 304)
			if g := b.do(tc.method, path, tc.body, "If-Match", `"0" , `+tag); g.status != 200 && g.status != 204 {
				t.Errorf("%s %s with its tag = %d %s", tc.method, path, g.status, g.body)
			}
			if g := a.get(tc.target, "If-None-Match", tag); g.status == 304 {
				t.Errorf("%s %s with its tag has changed nothing", tc.method, path)
			}
		}
	}
	wantStatus(t, b.do("PATCH", "/items/new", `{}`, "If-Match", "*"), 404)
	wantStatus(t, b.do("DELETE", "/items/new", "", "If-Match", "*"), 412)
	wantStatus(t, b.do("PUT", "/collections/new", `{}`, "If-Match", "*"), 412)
	wantStatus(t, b.do("PUT", "/collections/new", `{}`, "If-None-Match", "*"), 201)
	wantStatus(t, b.do("POST", "/items", `{"id":"new"}`, "If-None-Match", "*"), 201)
	wantStatus(t, b.do("POST", "/items", `[{"id":"x"},{"id":"y"}]`, "If-None-Match", "*"), 400)
	wantStatus(t, b.do("DELETE", "/items/new?conditional=maybe", ""), 400)
}

func TestConditions_OneOfConcurrentChangesSucceeds(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	a := start(t, options{}, "a")[0]
	a.member.Activate(t, ident.Eager|ident.CapManage)
	a.do("POST", "/items", `{"id":"i"}`)
	a.do("PUT", "/collections/c", `{}`)
	for _, tc := range [][4]string{
		{"POST", "/items", `{"id":"i","n":%d}`, "/items/i"}, {"PATCH", "/items/i", `{"n":%d}`, "/items/i"},
		{"PUT", "/collections/c", `{"half_life":"%dh","signals":{}}`, "/collections/c"}, {"PATCH", "/collections/c", `{"half_life":"1%d0h"}`, "/collections/c"},
	} {
		tag, statuses := tagAt(t, a, tc[3]), make([]int, 8)
		var all sync.WaitGroup
		for i := range statuses {
			all.Go(func() { statuses[i] = a.do(tc[0], tc[1], fmt.Sprintf(tc[2], i+1), "If-Match", tag).status })
		}
		all.Wait()
		if text := fmt.Sprint(statuses); strings.Count(text, "200") != 1 || strings.Count(text, "412") != len(statuses)-1 {
			t.Errorf("%s %s: %v, want 200 once and otherwise 412", tc[0], tc[1], statuses)
		}
	}
}

func TestConditions_ARepetitionGetsTheFirstOutcome(t *testing.T) {
	t.Parallel()
	a := start(t, options{}, "a")[0]
	for _, tc := range [][3]string{{"POST", "/items", `{"id":"i"}`}, {"PATCH", "/items/i", `{"n":1}`}, {"DELETE", "/items/i", ""}} {
		a.do("POST", "/items", `{"id":"i"}`)
		header := []string{"Idempotency-Key", tc[0], "If-Match", tagAt(t, a, "/items/i")}
		first, again := a.do(tc[0], tc[1], tc[2], header...), a.do(tc[0], tc[1], tc[2], header...)
		if first.status/100 != 2 || again.status != first.status || again.header.Get(api.HeaderIndex) != first.header.Get(api.HeaderIndex) {
			t.Errorf("%s: %d %s, then %d %s", tc[0], first.status, first.body, again.status, again.body)
		}
		wantProblem(t, a.do(tc[0], tc[1], tc[2], "Idempotency-Key", tc[0], "If-Match", `"0"`), api.CodeKeyMismatch)
	}
}

func TestConditions_NoRouteIgnoresThem(t *testing.T) {
	t.Parallel()
	a := start(t, options{}, "a")[0]
	for _, rt := range httpd.Routes() {
		if rt.Path == "/sharded/items" { // it needs shards, see TestShards_ConditionsAreAtomic in package daemon
			continue
		}
		g := a.do(rt.Method, wildcard.ReplaceAllString(rt.Path, "default"), requests[rt.Method+" "+rt.Path].body, "If-Match", `"0"`, "Connection", "close")
		if g.status/100 != 4 {
			t.Errorf("%s %s = %d %s", rt.Method, rt.Path, g.status, g.body)
		}
	}
	wantStatus(t, a.get("/items", "If-None-Match", `"0"`), 200)
	wantStatus(t, a.get("/items", "If-None-Match", "*"), 400)
}

func TestConditions_AreOpenToPages(t *testing.T) {
	t.Parallel()
	const origin = "https://shop.example"
	a := start(t, options{origins: []string{origin}}, "a")[0]
	asked := a.do("OPTIONS", "/items/i", "", "Origin", origin, "Access-Control-Request-Method", "PATCH", "Access-Control-Request-Headers", "if-match")
	read := wantStatus(t, a.get("/collections/default", "Origin", origin, "If-None-Match", "*"), 304)
	if asked.header.Get("Access-Control-Allow-Headers") != "if-match" || !strings.Contains(read.header.Get("Access-Control-Expose-Headers"), "ETag") {
		t.Errorf("the preflight has %v, and the read %v", asked.header, read.header)
	}
}

func TestGoClient_WritesOnACondition(t *testing.T) {
	t.Parallel()
	songs, _ := songsOf(t)
	ctx, one := t.Context(), []client.Item[song]{{ID: "i"}}
	want := func(code api.Code) func(client.Written, error) {
		return func(_ client.Written, err error) {
			t.Helper()
			if code == "" && err != nil || code != "" && !client.HasCode(err, code) {
				t.Errorf("got %v, want the code %q", err, code)
			}
		}
	}
	want("")(songs.PutItems(ctx, one, client.IfNoneMatch("*")))
	want(api.CodePreconditionFailed)(songs.PutItems(ctx, one, client.IfNoneMatch("*")))
	item, err := songs.Item(ctx, "i")
	if err != nil {
		t.Fatal(err)
	}
	want("")(songs.PatchItem(ctx, "i", map[string]int{"n": 1}, client.IfMatch(item.ETag())))
	want(api.CodePreconditionFailed)(songs.DeleteItem(ctx, "i", client.IfMatch(item.ETag())))
	want(api.CodePreconditionFailed)(songs.DeclareIf(ctx, api.Schema{}, client.IfNoneMatch("*")))
	want(api.CodeBadRequest)(songs.Hide(ctx, "u", "i", client.IfMatch("*")))
}
