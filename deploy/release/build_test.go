package release

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"go.yaml.in/yaml/v3"
)

// root is the repository, seen from this package.
const root = "../.."

// build runs goreleaser for the platform of this machine, and returns a directory with the files that it would publish.
// goreleaser release has no flag that selects a platform, so build gives it a copy of the configuration with one target.
func build(t *testing.T) string {
	t.Helper()
	for _, tool := range []string{"goreleaser", "syft", "python3", "npm"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("%s is not installed", tool)
		}
	}
	var config map[string]any
	decode(t, filepath.Join(root, "goreleaser.yaml"), yaml.Unmarshal, &config)
	target := runtime.GOOS + "_" + runtime.GOARCH
	for _, b := range config["builds"].([]any) {
		program := b.(map[string]any)
		if !slices.Contains(program["targets"].([]any), any(target)) {
			t.Fatalf("a release has no %s for %s", program["id"], target)
		}
		program["targets"] = []string{target}
	}
	dist := filepath.Join(t.TempDir(), "dist")
	config["dist"], config["snapshot"] = dist, map[string]string{"version_template": version}
	text, err := yaml.Marshal(config)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "goreleaser.yaml")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "goreleaser", "release", "--snapshot", "--config", file)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}

	var artifacts []struct{ Name, Path, Type string }
	decode(t, filepath.Join(dist, "artifacts.json"), json.Unmarshal, &artifacts)
	published := t.TempDir()
	for _, a := range artifacts {
		if slices.Contains([]string{"Archive", "Linux Package", "SBOM", "Checksum"}, a.Type) {
			if !filepath.IsAbs(a.Path) {
				a.Path = filepath.Join(root, a.Path)
			}
			if err := os.Rename(a.Path, filepath.Join(published, a.Name)); err != nil {
				t.Fatal(err)
			}
		}
	}

	// The packages of the clients are extra files, which artifacts.json does not list.
	if err := os.CopyFS(published, os.DirFS(filepath.Join(root, "dist", "clients"))); err != nil {
		t.Fatal(err)
	}
	return published
}

func decode(t *testing.T, file string, unmarshal func([]byte, any) error, into any) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err == nil {
		err = unmarshal(text, into)
	}
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
}
