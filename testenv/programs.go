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

// Tidald returns the path of tidald. It builds the program for this test, unless TIDALD names it.
func Tidald(t testing.TB) string {
	t.Helper()
	return programOfTest(t, "tidald")
}

// Tidalctl returns the path of tidalctl. It builds the program for this test, unless TIDALCTL names it.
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

// Program returns the path of tidald or tidalctl, for tests that share one build. It builds the program in dir, unless TIDALD or
// TIDALCTL names it. The working directory must be in the repository.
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

// Build builds tidald or tidalctl from the source tree at root into dir, and returns its path. It ignores TIDALD and TIDALCTL, because
// it is meant for variants: flags are further flags of `go build`, such as -overlay. A relative path among them begins at root.
//
// Build sets nothing that concerns the compiler, so it shares the build cache with `go test`. With another value of -trimpath or of
// CGO_ENABLED, nearly all packages would be compiled a second time. The linker omits DWARF, which only a debugger needs.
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

// repositoryRoot returns the working directory, or its nearest ancestor, that has the sources of tidald. The nearest go.mod may
// belong to a nested module.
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
