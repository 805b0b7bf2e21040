package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/goreleaser/nfpm/v2"
)

const changelog = "# Changelog\n\n## Unreleased\n\n### 9.9.9\n\n## 0.10.0\n\n## 0.9.0\n"

var noon = time.Date(2026, time.January, 2, 12, 0, 0, 0, time.UTC)

func snapshotAt(t *testing.T, now time.Time) string {
	t.Helper()
	version, err := snapshotVersion(changelog, now)
	if err != nil {
		t.Fatal(err)
	}
	return version
}

func TestSnapshotVersion_NamesTheLatestRelease(t *testing.T) {
	if got, want := snapshotAt(t, noon), "0.10.0+dev.20260102120000"; got != want {
		t.Errorf("the version is %s, want %s", got, want)
	}
	if version, err := snapshotVersion("## Unreleased\n", noon); err == nil {
		t.Errorf("without a release, the version is %s, want an error", version)
	}
}

func TestDefaultVersion_FindsAReleaseInTheChangelog(t *testing.T) {
	t.Chdir(filepath.Join("..", repository))
	if _, err := defaultVersion(); err != nil {
		t.Error(err)
	}
}

// emptyPackage writes a package without files, and returns its path.
func emptyPackage(t *testing.T, format, version string) string {
	t.Helper()
	packager, err := nfpm.Get(format)
	if err != nil {
		t.Fatal(err)
	}

	var content bytes.Buffer
	info := &nfpm.Info{Name: "tidal", Arch: "all", Version: version, Maintainer: "Tidal maintainers"}
	if err := packager.Package(nfpm.WithDefaults(info), &content); err != nil {
		t.Fatal(err)
	}

	path := filepath.Join(t.TempDir(), "tidal."+format)
	if err := os.WriteFile(path, content.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func output(t *testing.T, program string, args ...string) string {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("%s is not installed", program)
	}

	cmd := exec.CommandContext(t.Context(), program, args...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return strings.TrimSpace(string(out))
}

func TestSnapshotVersion_IsAnUpgradeBetweenTwoReleases(t *testing.T) {
	versions := []string{"0.10.0", snapshotAt(t, noon), snapshotAt(t, noon.Add(time.Second)), "0.10.1-rc.1", "0.10.1"}

	t.Run("rpm", func(t *testing.T) {
		database := t.TempDir()
		for _, version := range versions {
			output(t, "rpm", "-U", "--justdb", "--nodeps", "--dbpath", database, emptyPackage(t, "rpm", version))
		}
	})

	t.Run("dpkg", func(t *testing.T) {
		installed := "0"
		for _, version := range versions {
			next := output(t, "dpkg-deb", "--field", emptyPackage(t, "deb", version), "Version")
			output(t, "dpkg", "--compare-versions", installed, "lt", next)
			installed = next
		}
	})
}
