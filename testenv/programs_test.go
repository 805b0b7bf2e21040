//go:build full || soak

package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// smallRepository returns a source tree whose tidald prints a word. Its tidalctl does not compile.
func smallRepository(t *testing.T) (root string) {
	t.Helper()
	root = t.TempDir()
	for name, text := range map[string]string{
		"go.mod":                "module example.test/small\n",
		"cmd/tidald/main.go":    "package main\nvar word = \"plain\"\nfunc main() { print(word) }\n",
		"cmd/tidalctl/main.go":  "package main\nfunc main() { missing() }\n",
		"ctl/empty":             "",
		"daemon/empty":          "",
		"runbooks/empty":        "",
		"tui/empty":             "",
		"testenv/nested/go.mod": "module example.test/nested\n",
	} {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func expectOutput(t *testing.T, program, want string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), program).CombinedOutput()
	if err != nil || string(out) != want {
		t.Errorf("%s printed %q (%v), want %q", program, out, err, want)
	}
}

func TestPrograms_AreTakenFromTheEnvironment(t *testing.T) {
	t.Setenv("TIDALD", "/given/tidald")
	t.Setenv("TIDALCTL", "/given/tidalctl")
	if tidald, tidalctl := Tidald(t), Tidalctl(t); tidald != "/given/tidald" || tidalctl != "/given/tidalctl" {
		t.Errorf("the programs are %s and %s, want those that the variables name", tidald, tidalctl)
	}
}

func TestPrograms_AreBuiltFromAnyDirectoryOfTheRepository(t *testing.T) {
	t.Setenv("TIDALD", "")
	t.Chdir(filepath.Join(smallRepository(t), "testenv", "nested"))
	expectOutput(t, Tidald(t), "plain")
}

func TestProgram_FailsOutsideTheRepository(t *testing.T) {
	t.Chdir("/")
	if path, err := Program(t.TempDir(), "tidald"); err == nil {
		t.Errorf("Program returned %s, want an error", path)
	}
}

func TestBuild_MakesAVariantDespiteTheEnvironment(t *testing.T) {
	t.Setenv("TIDALD", "/given/tidald")
	path, err := Build(smallRepository(t), t.TempDir(), "tidald", "-ldflags=-w -X main.word=variant")
	if err != nil {
		t.Fatal(err)
	}
	expectOutput(t, path, "variant")
}

func TestBuild_ReportsTheOutputOfTheCompiler(t *testing.T) {
	_, err := Build(smallRepository(t), t.TempDir(), "tidalctl")
	if err == nil || !strings.Contains(err.Error(), "undefined: missing") {
		t.Errorf("Build returned %v, want the error of the compiler", err)
	}
}
