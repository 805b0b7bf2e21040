//go:build soak

package cluster

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/testenv/ports"
)

// eagerNginx surrounds the configuration of the guide. It caches and compresses all that the headers of a response allow.
const eagerNginx = `
daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
    access_log off;
    client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
    proxy_cache_path cache keys_zone=all:1m; proxy_cache all; proxy_cache_valid any 10m;
    add_header X-Cache $upstream_cache_status always;
    gzip on; gzip_types *; gzip_proxied any; gzip_min_length 1;
    %s
}`

const proxiedKey = "0123456789abcdef0123456789abcdef"

// proxied is a cluster with a key behind nginx.
type proxied struct {
	*Cluster
	url string
}

func startBehindNginx(t *testing.T) proxied {
	t.Helper()
	if _, err := exec.LookPath("nginx"); err != nil {
		t.Skip("nginx is not installed")
	}
	page, err := os.ReadFile("../../docs/operate/proxies.md")
	if err != nil {
		t.Fatal(err)
	}
	_, guide, _ := strings.Cut(string(page), "```nginx\n")
	guide, _, _ = strings.Cut(guide, "```")

	c := Start(t, Binary(t), Options{Env: []string{"TIDAL_API_KEY=" + proxiedKey}})
	addr := ports.Addr(t)
	addresses := []string{"127.0.0.1:8080", addr}
	for i, m := range c.Members {
		addresses = append(addresses, fmt.Sprint("127.0.0.1:", 9501+i), strings.TrimPrefix(m.HTTP, "http://"))
	}
	dir := t.TempDir()
	config := fmt.Sprintf(eagerNginx, strings.NewReplacer(addresses...).Replace(guide))
	if os.Getuid() == 0 {
		config = "user root;" + config // The default user may not exist.
	}
	if err := os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}

	nginx := exec.CommandContext(t.Context(), "nginx", "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	nginx.Stderr, nginx.Cancel = c.words, func() error { return nginx.Process.Signal(syscall.SIGTERM) }
	if err := nginx.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nginx.Wait() }) // The context of the test has ended it.

	p := proxied{c, "http://" + addr}
	c.Until("nginx", func() error {
		_, err := p.exchange(t.Context(), "GET "+p.url+"/readyz", "")
		return err
	})
	return p
}

// exchanged is the beginning of a response.
type exchanged struct {
	status     int
	header     http.Header
	compressed bool
	firstLine  string
}

// exchange sends "METHOD URL" with the key and pairs of further headers, and reads the first line of the response, which may be a stream.
func (p proxied) exchange(ctx context.Context, request, body string, headers ...string) (exchanged, error) {
	method, url, _ := strings.Cut(request, " ")
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return exchanged{}, err
	}
	req.Header.Set("Authorization", "Bearer "+proxiedKey)
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}

	resp, err := p.http.Do(req)
	if err != nil {
		return exchanged{}, err
	}
	defer func() { _ = resp.Body.Close() }()
	line, err := bufio.NewReader(resp.Body).ReadString('\n')
	if err == io.EOF {
		err = nil
	}
	return exchanged{resp.StatusCode, resp.Header, resp.Uncompressed, line}, err
}

// must is exchange for a request that has to get a response.
func (p proxied) must(t *testing.T, request, body string, headers ...string) exchanged {
	t.Helper()
	got, err := p.exchange(t.Context(), request, body, headers...)
	if err != nil {
		t.Fatalf("%s: %v\n%s", request, err, p.Words())
	}
	return got
}

// proxiedBodies make the routes for data succeed. Every other route gets an empty object, and must refuse it in the same way.
var proxiedBodies = map[string]string{
	"POST /items":      `{"id":"x","attrs":{"title":"tide"}}`,
	"PATCH /items/x":   `{"attrs":{"price":1}}`,
	"POST /signals":    `{"item":"x","signal":"view","user":"x"}`,
	"POST /hardnegs":   `{"item":"x","user":"y","op":"hide"}`,
	"POST /deletions":  `{"ids":["y"]}`,
	"POST /ingest":     `{"item":"x","signal":"view"}` + "\n",
	"POST /search":     `{"q":"tide"}`,
	"POST /embeddings": `{"item":"x","vector":[1,0]}`,
}

func TestSoak_BehindNginx(t *testing.T) {
	p := startBehindNginx(t)
	t.Run("every route", p.everyRoute)
	t.Run("conditional requests", p.conditionalRequests)
	t.Run("streams", p.streams)
}

// Each route gives the same status as without the proxy, and afterwards gives nothing to a caller without a key.
func (p proxied) everyRoute(t *testing.T) {
	wildcard := regexp.MustCompile(`{[^}]*}`)
	table, err := os.ReadFile("../../daemon/server/httpd/ROUTES.md") // A test of that package keeps it complete.
	if err != nil {
		t.Fatal(err)
	}

	succeeded := 0
	for _, row := range regexp.MustCompile("(?m)^\\| `([A-Z]+) (/[^`]*)`").FindAllStringSubmatch(string(table), -1) {
		method, path := row[1], wildcard.ReplaceAllString(row[2], "x")
		body, hasBody := proxiedBodies[method+" "+path]
		if !hasBody && method != http.MethodGet && method != http.MethodDelete {
			body = "{}"
		}
		if method == http.MethodGet && strings.HasSuffix(path, "/search") {
			path += "?q=tide"
		}
		direct, through := method+" "+p.Members[0].HTTP+path, method+" "+p.url+path

		// The first request may create or delete something, and the proxy may choose any member.
		p.must(t, direct, body)
		p.awaitApplied(t)
		for _, key := range []string{"Bearer " + proxiedKey, ""} {
			want, got := p.must(t, direct, body, "Authorization", key), p.must(t, through, body, "Authorization", key)
			if got.status != want.status || got.header.Get("X-Cache") == "HIT" || got.header.Get("Cache-Control") != "no-store" {
				t.Errorf("%s %s, with a key: %t, has the status %d and the headers %v; want %d, and nothing cached\n%.300s",
					method, path, key != "", got.status, got.header, want.status, got.firstLine)
			}
			if key != "" && got.status < 300 {
				succeeded++
			} else if key != "" && hasBody {
				t.Errorf("%s %s is refused: %s", method, path, got.firstLine)
			}
		}
	}
	if succeeded < 45 {
		t.Errorf("only %d routes have succeeded", succeeded)
	}
}

// awaitApplied returns once every member has the writes so far.
func (p proxied) awaitApplied(t *testing.T) {
	t.Helper()
	for _, m := range p.Members {
		p.must(t, "GET "+m.HTTP+"/collections?consistency=linearizable", "")
	}
}

// nginx weakens the ETag of a response that it compresses.
func (p proxied) conditionalRequests(t *testing.T) {
	p.must(t, "POST "+p.url+"/items", `{"id":"c"}`)
	p.must(t, "PUT "+p.url+"/collections/c", `{}`)
	for path, change := range map[string]string{"/items/c": `{"attrs":{"n":1}}`, "/collections/c": `{"half_life":"1d"}`} {
		p.awaitApplied(t)
		read := p.must(t, "GET "+p.url+path, "")
		tag := read.header.Get("ETag")
		if !read.compressed || !strings.HasPrefix(tag, "W/") {
			t.Fatalf("%s has the ETag %s, and is compressed: %t; want both from nginx", path, tag, read.compressed)
		}

		for _, want := range []int{http.StatusOK, http.StatusPreconditionFailed} {
			if got := p.must(t, "PATCH "+p.url+path, change, "If-Match", tag); got.status != want {
				t.Errorf("PATCH %s with If-Match %s has the status %d, want %d\n%s", path, tag, got.status, want, got.firstLine)
			}
		}
	}
}

// Neither the cache nor the compression holds back the first line of a stream that goes on.
func (p proxied) streams(t *testing.T) {
	p.must(t, "PUT "+p.url+"/feeds/stream", `{}`)
	p.must(t, "POST "+p.url+"/items", `{"id":"streamed"}`)
	p.awaitApplied(t)
	for _, path := range []string{"/feeds/stream/events?follow=true", "/cluster/events?follow=true"} {
		if got := p.must(t, "GET "+p.url+path, ""); got.status != http.StatusOK || !got.compressed || !strings.HasSuffix(got.firstLine, "}\n") {
			t.Errorf("%s has the status %d and the first line %q, and is compressed: %t", path, got.status, got.firstLine, got.compressed)
		}
	}
}
