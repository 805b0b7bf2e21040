package compat

import (
	"bytes"
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// The commits of releases.
const (
	Prerelease = "92b715f" // the build before 0.1.0 whose data must open too
	Release010 = "29bf1a5"
	Release020 = "51ffe8d4"
	Release030 = "40c2b654"
	Release040 = "67a8da56"
	Release050 = "fa140e58"
	Release060 = "857b7a54"
	Release070 = "867df6b7"
	Release080 = "c4f670ea"

	Latest = Release080
)

// Releases returns the commits of all releases, oldest first.
func Releases() []string {
	return []string{Prerelease, Release010, Release020, Release030, Release040, Release050, Release060, Release070, Release080}
}

// ReleasesSince returns the release first and all later ones.
func ReleasesSince(first string) []string {
	all := Releases()
	return all[slices.Index(all, first):]
}

// AtLeast reports whether release is the release first or a later one.
func AtLeast(release, first string) bool { return slices.Contains(ReleasesSince(first), release) }

// Source returns a directory with the files of a commit. The directory is in the user's cache and keeps its path, because Go's
// build cache is keyed by the path of a package. The test fails if the clone lacks the commit.
func Source(t testing.TB, commit string) string {
	t.Helper()
	hash, err := exec.Command("git", "rev-parse", "--verify", commit+"^{commit}").Output()
	if err != nil {
		t.Fatalf("commit %s is not in this clone; run git fetch --unshallow: %v", commit, err)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	parent := filepath.Join(cache, "tidal-releases", strings.TrimSpace(string(hash)))
	dir := filepath.Join(parent, "src")
	if exists(dir) {
		return dir
	}
	if err := os.MkdirAll(parent, 0o700); err != nil {
		t.Fatal(err)
	}
	partial, err := os.MkdirTemp(parent, "partial-")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(partial) }()
	root := strings.TrimSpace(run(t, ".", "git", "rev-parse", "--show-toplevel"))
	archive := filepath.Join(t.TempDir(), "source.tar")
	run(t, root, "git", "archive", "-o", archive, commit)
	run(t, partial, "tar", "-xf", archive)
	if err := os.Rename(partial, dir); err != nil && !exists(dir) { // another test may have been faster
		t.Fatal(err)
	}
	return dir
}

// Program returns the path of tidald or tidalctl as it was at a commit. The program reports the commit as its version. It is
// kept beside its source, and is built only once for each version of Go: after Go's cache has been emptied, the go command would take
// minutes to find that a commit still gives the same program.
func Program(t testing.TB, commit, name string) string {
	t.Helper()
	source := Source(t, commit)
	dir := filepath.Join(filepath.Dir(source), runtime.Version())
	path := filepath.Join(dir, name)
	if exists(path) {
		return path
	}

	// The program gets its name only when it is whole, because the build may be interrupted, or run beside another one.
	partial := filepath.Join(dir, "partial-"+rand.Text())
	run(t, source, "go", "build", "-buildvcs=false", "-ldflags", "-w -X main.version="+commit, "-o", partial, "./cmd/"+name)
	if err := os.Rename(partial, path); err != nil {
		t.Fatal(err)
	}
	return path
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// run runs a command in dir and returns its standard output. The test fails if the command does.
func run(t testing.TB, dir, name string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s in %s: %v\n%s", cmd, dir, err, &stderr)
	}
	return string(out)
}
