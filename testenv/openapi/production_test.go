package openapi

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// cluster is three members from "tidalctl init", with TLS and a key for an application.
type cluster struct {
	ctl, authority, key string
	members             []string
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startCluster(t *testing.T) *cluster {
	dir := t.TempDir()
	run(t, "go", "-C", root(t), "build", "-ldflags=-w", "-o", dir, "./cmd/...")
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	prod := filepath.Join(dir, "prod")
	c := &cluster{ctl: filepath.Join(dir, "tidalctl"), authority: filepath.Join(prod, "clients.pem")}

	var hosts []string
	for i := 1; i <= 3; i++ {
		hosts = append(hosts, fmt.Sprintf("db%d=127.0.0.1:%d", i, 27700+i))
		c.members = append(c.members, fmt.Sprint("https://127.0.0.1:", 27700+i))
	}
	run(t, c.ctl, append([]string{"init", "prod", "--dir", prod}, hosts...)...)
	line := run(t, "sh", "-c", `"$0" keys new gateway --roles read,write | tee -a "$1"`, c.ctl, filepath.Join(prod, "api.keys"))
	c.key = strings.Fields(line)[2]
	run(t, c.ctl, "bundle", "write")

	for _, name := range []string{"db1", "db2", "db3"} {
		member := exec.CommandContext(t.Context(), c.ctl, "start", filepath.Join(prod, name+".bundle"), "--foreground", "--dir", filepath.Join(dir, name))
		must(t, member.Start())
		t.Cleanup(func() { _ = member.Wait() }) // The context of the test has ended.
	}
	run(t, c.ctl, "wait", "--for=healthy", "--timeout", "2m")
	return c
}

// lossyProxy returns the address of a proxy for the first member. It passes the first signal on and loses the response, as a member does
// that dies.
func (c *cluster) lossyProxy(t *testing.T) string {
	pem, err := os.ReadFile(c.authority)
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	target, err := url.Parse(c.members[0])
	must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}

	var once sync.Once
	proxy.ModifyResponse = func(r *http.Response) (err error) {
		if r.Request.URL.Path == "/signals" {
			once.Do(func() { err = io.ErrUnexpectedEOF })
		}
		return err
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return server.URL
}

// replaceIn changes the one place of a text in a file.
func replaceIn(t *testing.T, file, text, by string) {
	code, err := os.ReadFile(file)
	must(t, err)
	if n := strings.Count(string(code), text); n != 1 {
		t.Fatalf("%s has %q %d times", file, text, n)
	}
	must(t, os.WriteFile(file, []byte(strings.Replace(string(code), text, by, 1)), 0o644))
}

// The first address is that of a dead member, and the second loses a response. The batch has too many records and bytes for one request.
func TestExamples_WorkInProduction(t *testing.T) {
	c := startCluster(t)
	t.Setenv("TIDAL_KEY", c.key)
	t.Setenv("TIDAL_CA", c.authority)
	t.Setenv("NODE_EXTRA_CA_CERTS", c.authority)

	check := func(t *testing.T, collection, program string, args ...string) {
		run(t, c.ctl, "collections", "create", collection, "--language", "french")
		t.Setenv("TIDAL_URL", strings.Join([]string{"https://127.0.0.1:27700", c.lossyProxy(t), c.members[1]}, ","))
		if got := run(t, program, args...); got != ranked {
			t.Errorf("the example printed %q, want %q", got, ranked)
		}

		for want, command := range map[string][]string{
			`"french"`: {"collections", "show", collection},
			`"x4999"`:  {"items", "show", "x4999", "--collection", collection},
		} {
			if got := run(t, c.ctl, append(command, "-o", "json")...); !strings.Contains(got, want) {
				t.Errorf("%s lacks %s: %s", command, want, got)
			}
		}
		if views := run(t, c.ctl, "items", "show", "up", "--collection", collection, "-o", "template={{.signals.view.count}}"); strings.TrimSpace(views) != "1" {
			t.Errorf("the view counts %s times", views)
		}
	}

	t.Run("Python", func(t *testing.T) {
		file := example(t, "python", filepath.Join(t.TempDir(), "example.py"))
		replaceIn(t, file, `"/items", films)`, `"/items", films + [where | {"id": f"x{i}", "n": "é" * 600} for i in range(5000)])`)
		check(t, "films-py", "python3", file)
	})
	t.Run("TypeScript", func(t *testing.T) {
		enterTypeScript(t, member(t))
		const more = `...Array.from({ length: 5000 }, (_, i) => ({ collection, id: "x" + i, title: "é".repeat(600) }))`
		replaceIn(t, "example.ts", "batches(films)", "batches([...films, "+more+"])")
		run(t, "node_modules/.bin/tsc")
		check(t, "films-ts", "node", "out/example.js")
	})
}
