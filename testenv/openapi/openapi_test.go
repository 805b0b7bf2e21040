// Package openapi shows that the OpenAPI document passes a public linter, that public generators make working clients from it,
// and that the Go example of docs/build/clients.md runs. It is a module of its own, so that the product does not depend on the generators.
package openapi

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// member starts a cluster of one member and returns its URL.
func member(t *testing.T) string {
	t.Helper()
	tidald := filepath.Join(t.TempDir(), "tidald")
	run(t, "go", "-C", "../..", "build", "-ldflags=-w", "-o", tidald, "./cmd/tidald")
	cmd := exec.CommandContext(t.Context(), tidald, "dev", "--empty", "--nodes", "1", "--http-base", "27500", "--grpc-base", "27600", "-o", "json")
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the context of the test has ended
	line, err := bufio.NewReader(out).ReadBytes('\n')
	if err != nil {
		t.Fatal(err)
	}
	var ready struct{ Members []struct{ HTTP string } }
	if err := json.Unmarshal(line, &ready); err != nil {
		t.Fatal(err)
	}
	return ready.Members[0].HTTP
}

func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, args, err, out)
	}
	return string(out)
}

func TestClient_IsGeneratedAndWorks(t *testing.T) {
	url := member(t)
	if err := os.MkdirAll("client", 0o755); err != nil { // not in git
		t.Fatal(err)
	}
	saveDocument(t, url, "client/openapi.json")
	run(t, "go", "tool", "oapi-codegen", "-generate", "types,client", "-package", "client", "-o", "client/client.go", "client/openapi.json")
	if got := run(t, "go", "run", "./use", url); got != "Heat\n" {
		t.Errorf("the client read %q, want Heat", got)
	}
}
