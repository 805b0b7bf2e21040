package lint

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	manualPage = regexp.MustCompile(`^docs/((start|build|operate|reference)/)?[a-z][^/]*\.md$`)
	guidePage  = regexp.MustCompile(`^docs/((start|build|operate)/.+|deployment)\.md$`)

	releaseHeading = regexp.MustCompile(`(?m)^## (\d+\.\d+\.\d+)$`)
	dottedNumber   = regexp.MustCompile(`\d+(\.\d+)+`)
)

// unlistedPages returns the pages of the manual to which its index has no link.
func unlistedPages(t *testing.T, fsys fs.FS) (unlisted []string) {
	t.Helper()
	index, err := fs.ReadFile(fsys, "docs/README.md")
	if err != nil {
		t.Fatal(err)
	}
	listed := map[string]bool{}
	for _, m := range link.FindAllStringSubmatch(string(index), -1) {
		listed[path.Join("docs", m[1])] = true
	}
	for name := range readFiles(t, fsys, manualPage) {
		if !listed[name] {
			unlisted = append(unlisted, name)
		}
	}
	slices.Sort(unlisted)
	return unlisted
}

// versionRemarks returns the releases of the changelog that guides other than upgrading.md name, as "page: version".
// Code does not count, because a command that installs Tidal needs a version.
func versionRemarks(t *testing.T, fsys fs.FS) (remarks []string) {
	t.Helper()
	changelog, err := fs.ReadFile(fsys, "CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	released := map[string]bool{}
	for _, m := range releaseHeading.FindAllStringSubmatch(string(changelog), -1) {
		released[m[1]] = true
	}
	if len(released) == 0 {
		t.Fatal("CHANGELOG.md has no heading of a release")
	}
	guides := readFiles(t, fsys, guidePage)
	delete(guides, "docs/operate/upgrading.md")
	for name, page := range guides {
		prose := codeSpan.ReplaceAllString(codeBlock.ReplaceAllString(page, ""), "")
		for _, number := range dottedNumber.FindAllString(prose, -1) {
			if released[number] {
				remarks = append(remarks, name+": "+number)
			}
		}
	}
	slices.Sort(remarks)
	return slices.Compact(remarks)
}

// exampleManual has pages that break each rule, and pages that only seem to.
func exampleManual() fs.FS {
	fsys := fstest.MapFS{}
	for name, lines := range map[string][]string{
		"CHANGELOG.md":              {"## Unreleased", "## 0.2.0", "## 0.1.0"},
		"docs/README.md":            {"[a](start/a.md) [u](operate/upgrading.md) [d](deployment.md)"},
		"docs/start/a.md":           {"Members of 0.1.0 refuse it, and so does v0.2.0."},
		"docs/build/b.md":           {"10.0.1.0 runs MySQL 8.4.0 and `tidal_0.1.0_amd64.deb`.", "```", "install 0.2.0", "```"},
		"docs/operate/upgrading.md": {"0.1.0"},
		"docs/reference/c.md":       {"0.1.0"},
		"docs/deployment.md":        {"Since 0.2.0"},
		"docs/configuration.md":     {"Settings"},
		"docs/example/README.md":    {"The example application"},
	} {
		fsys[name] = &fstest.MapFile{Data: []byte(strings.Join(lines, "\n"))}
	}
	return fsys
}

func TestUnlistedPages_FindsOnlyPagesOfTheManual(t *testing.T) {
	got := unlistedPages(t, exampleManual())
	want := []string{"docs/build/b.md", "docs/configuration.md", "docs/reference/c.md"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestVersionRemarks_FindsReleasesInTheProseOfGuides(t *testing.T) {
	got := versionRemarks(t, exampleManual())
	want := []string{"docs/deployment.md: 0.2.0", "docs/start/a.md: 0.1.0", "docs/start/a.md: 0.2.0"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestManual_IndexListsEveryPage(t *testing.T) {
	for _, page := range unlistedPages(t, os.DirFS(root)) {
		t.Errorf("%s needs a line in docs/README.md", page)
	}
}

func TestManual_GuidesLeaveVersionsToUpgrading(t *testing.T) {
	for _, remark := range versionRemarks(t, os.DirFS(root)) {
		t.Errorf("%s: move the remark about this release to docs/reference/versions.md", remark)
	}
}
