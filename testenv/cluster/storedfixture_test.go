//go:build soak

package cluster

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidaldb/tidal/testenv/compat"
	"github.com/tidaldb/tidal/testenv/netns"
)

var recordStored = flag.String("record", "", "run the release with this `commit`, and keep what it stores as fixtures")

// fixtureKind is a kind of stored data, of which each release has one archive in ../compat/testdata.
type fixtureKind struct {
	suffix string // of the archive's name, after the commit
	since  string // the first release that wrote such data

	// record runs a release in the empty directory dir. It returns the fixture, and the paths within dir that belong to it.
	record func(t *testing.T, release, dir string) (storedFixture, []string)
}

// storedFixture describes the files that are beside it in an archive. Each kind uses only some of the fields.
type storedFixture struct {
	RecordedAt time.Time
	// Member is the name of the only member.
	Member string `json:",omitempty"`
	// Identity decrypts the encrypted store, and protects nothing else.
	Identity string `json:",omitempty"`
	// Responses are those of the release to storedReads, by path.
	Responses map[string]string `json:",omitempty"`

	release string
	dir     string // into which the archive was unpacked
}

const fixtureFile = "fixture.json"

func (f storedFixture) path(names ...string) string {
	return filepath.Join(f.dir, filepath.Join(names...))
}

func (k fixtureKind) archive(release string) string {
	return "../compat/testdata/" + release + k.suffix + ".tar.gz"
}

// forEachRelease runs test on a fresh copy of each release's fixture. With -record, it records one fixture instead.
func (k fixtureKind) forEachRelease(t *testing.T, test func(*testing.T, storedFixture)) {
	if *recordStored != "" {
		k.write(t, *recordStored)
		return
	}

	for _, release := range compat.ReleasesSince(k.since) {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			test(t, k.unpack(t, release))
		})
	}
}

func (k fixtureKind) unpack(t *testing.T, release string) storedFixture {
	fixture := storedFixture{release: release, dir: t.TempDir()}
	runProgram(t, "tar", "-xzf", k.archive(release), "-C", fixture.dir)

	text, err := os.ReadFile(fixture.path(fixtureFile))
	failOn(t, err)
	failOn(t, json.Unmarshal(text, &fixture))
	return fixture
}

// write records the fixture of a release. Some stored files contain absolute paths, so the release runs in a private mount at a
// path that says nothing about this machine.
func (k fixtureKind) write(t *testing.T, release string) {
	if !compat.AtLeast(release, k.since) {
		t.Skipf("%s is not a release that writes such data", release)
	}

	// A build may need the real network.
	compat.Program(t, release, "tidald")
	compat.Program(t, release, "tidalctl")
	if !enterNamespaces(t) {
		return
	}

	const dir = "/srv"
	runProgram(t, "mount", "-t", "tmpfs", "tmpfs", dir)
	fixture, paths := k.record(t, release, dir)
	fixture.RecordedAt = time.Now().UTC()

	text, err := json.MarshalIndent(fixture, "", " ")
	failOn(t, err)
	failOn(t, os.WriteFile(filepath.Join(dir, fixtureFile), text, 0o600))
	runProgram(t, "tar", append([]string{"-czf", k.archive(release), "--owner=0", "--group=0", "-C", dir, fixtureFile}, paths...)...)
}

// enterNamespaces reruns t with private mounts and a network that has only a loopback interface. It returns true in that run,
// and false in the outer one, which has nothing left to do.
func enterNamespaces(t *testing.T) bool {
	t.Helper()
	if !netns.Inside() {
		netns.Require(t, "")
		netns.Rerun(t, os.Environ(), "record")
		return false
	}

	runProgram(t, "ip", "link", "set", "lo", "up")
	return true
}

// runProgram runs a program once, without the user's settings, and returns its standard output.
func runProgram(t *testing.T, program string, args ...string) []byte {
	t.Helper()
	var stderr lockedBuffer
	cmd := exec.Command(program, args...)
	cmd.Env = []string{"HOME=" + t.TempDir(), "PATH=" + os.Getenv("PATH")}
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return out
}

func failOn(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
