package testenv

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Tidald returns the path to a tidald binary. It uses $TIDALD if set, and otherwise builds one for this test.
func Tidald(t testing.TB) string {
	t.Helper()
	return programOfTest(t, "tidald")
}

// Tidalctl returns the path to a tidalctl binary. It uses $TIDALCTL if set, and otherwise builds one for this
// test.
func Tidalctl(t testing.TB) string {
	t.Helper()
	return programOfTest(t, "tidalctl")
}

func programOfTest(t testing.TB, name string) string {
	t.Helper()
	path, err := Program(t.TempDir(), name)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// Program returns the path to the named binary (tidald or tidalctl), for tests that share one build. It uses
// $TIDALD or $TIDALCTL if set, and otherwise builds the binary in dir. The working directory must be inside
// the repository.
func Program(dir, name string) (path string, err error) {
	root, err := repositoryRoot()
	if err != nil {
		return "", err
	}
	if given := os.Getenv(strings.ToUpper(name)); given != "" {
		return given, DependOnSources(root)
	}
	return Build(root, dir, name)
}

// Build compiles tidald or tidalctl from the source tree at root into dir, and returns the binary's path. It
// is meant for custom builds, so it ignores $TIDALD and $TIDALCTL. flags are extra `go build` flags such as
// -overlay, with paths relative to root.
//
// Build changes no compiler settings, so that it shares the build cache with `go test`. A different -trimpath
// or CGO_ENABLED would recompile nearly every package. It does omit the DWARF debug information when linking.
func Build(root, dir, name string, flags ...string) (path string, err error) {
	if err := DependOnSources(root); err != nil {
		return "", err
	}
	path, err = filepath.Abs(filepath.Join(dir, name))
	if err != nil {
		return "", err
	}

	args := slices.Concat([]string{"build", "-ldflags=-w", "-o", path}, flags, []string{"./cmd/" + name})
	build := exec.Command("go", args...)
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", name, err, out)
	}
	return path, nil
}

// repositoryRoot walks up from the working directory until it finds cmd/tidald. Looking for go.mod would stop
// at a nested module.
func repositoryRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}

	for {
		if _, err := os.Stat(filepath.Join(dir, "cmd", "tidald")); err == nil {
			return dir, nil
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", errors.New("the working directory is not in the repository")
		}
		dir = parent
	}
}
