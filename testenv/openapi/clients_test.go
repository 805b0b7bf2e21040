package openapi

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// ranked is the output of each example of docs/build/clients.md.
const ranked = "up Up\nheat Heat\n"

// example writes the one block of docs/build/clients.md in a language to a file.
func example(t *testing.T, language, file string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(root(t), "docs", "build", "clients.md"))
	if err != nil {
		t.Fatal(err)
	}
	blocks := strings.Split(string(page), "\n```"+language+"\n")
	if len(blocks) != 2 {
		t.Fatalf("docs/build/clients.md has %d examples in %s, want 1", len(blocks)-1, language)
	}
	code, _, _ := strings.Cut(blocks[1], "\n```\n")
	if err := os.WriteFile(file, []byte(code+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

func root(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// saveDocument writes the OpenAPI document of a member to a file.
func saveDocument(t *testing.T, url, file string) {
	t.Helper()
	resp, err := http.Get(url + "/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	document, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("GET /openapi.json: %s, %v", resp.Status, err)
	}
	if err := os.WriteFile(file, document, 0o644); err != nil {
		t.Fatal(err)
	}
}

// enterTypeScript changes into a directory that has check.ts, its packages, and the types from the member at url.
func enterTypeScript(t *testing.T, url string) {
	t.Helper()
	dir := t.TempDir() // so that no installed package is left in the source tree
	if err := os.CopyFS(dir, os.DirFS("typescript")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	t.Setenv("REDOCLY_TELEMETRY", "off")
	t.Setenv("REDOCLY_SUPPRESS_UPDATE_NOTICE", "true")
	saveDocument(t, url, "openapi.json")
	run(t, "npm", "ci")
	run(t, "node_modules/.bin/openapi-typescript", "openapi.json", "-o", "tidal.d.ts")
}

// testenv/clients runs the examples for Python and TypeScript, which need the packages.
func TestExamples_Run(t *testing.T) {
	url := member(t)
	t.Setenv("TIDAL_URL", url)
	want := func(t *testing.T, want, name string, args ...string) {
		t.Helper()
		if got := run(t, name, args...); got != want {
			t.Errorf("%s %s printed %q, want %q", name, args, got, want)
		}
	}
	t.Run("Go", func(t *testing.T) {
		want(t, ranked, "go", "-C", root(t), "run", example(t, "go", filepath.Join(t.TempDir(), "main.go")))
	})
	t.Run("TypeScript", func(t *testing.T) {
		enterTypeScript(t, url)
		run(t, "node_modules/.bin/redocly", "lint", "--format", "stylish", "openapi.json")
		run(t, "node_modules/@typescript/native/bin/tsc") // Both versions of TypeScript claim .bin/tsc.
		want(t, "checked\n", "node", "check.ts")
	})
}
