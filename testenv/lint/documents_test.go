package lint

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// readFiles returns the content of every file of the repository whose name matches, by path. It leaves out test data,
// build results and hidden directories other than those of CI.
func readFiles(t *testing.T, fsys fs.FS, match *regexp.Regexp) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := fs.WalkDir(fsys, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			hidden := strings.HasPrefix(d.Name(), ".") && !slices.Contains([]string{".", ".ci", ".github"}, name)
			if hidden || d.Name() == "testdata" || d.Name() == "dist" || isInstalled(d.Name()) {
				return fs.SkipDir
			}
			return nil
		}
		if !match.MatchString(name) {
			return nil
		}
		text, err := fs.ReadFile(fsys, name)
		files[name] = string(text)
		return err
	})
	if err != nil || len(files) == 0 {
		t.Fatalf("found %d files that match %s: %v", len(files), match, err)
	}
	return files
}

var (
	markdownFile = regexp.MustCompile(`\.md$`)
	codeBlock    = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan     = regexp.MustCompile("`[^`\n]*`")
	heading      = regexp.MustCompile(`(?m)^#+ (.+)$`)
	link         = regexp.MustCompile(`\]\(([^()\s]+)\)`)
	punctuation  = regexp.MustCompile(`[^\pL\pN _-]`)
)

// anchors returns the anchors of the headings of a page, as GitHub derives them.
func anchors(page string) (all []string) {
	seen := map[string]int{}
	for _, m := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(page, ""), -1) {
		title := link.ReplaceAllString(m[1], "")
		anchor := strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
		if n := seen[anchor]; n > 0 {
			all = append(all, fmt.Sprintf("%s-%d", anchor, n))
		} else {
			all = append(all, anchor)
		}
		seen[anchor]++
	}
	return all
}

// resolver returns a function that reports whether a file exists and, if it is one of pages, has the anchor. The
// anchor may be empty.
func resolver(fsys fs.FS, pages map[string]string) func(file, anchor string) bool {
	known := map[string][]string{}
	return func(file, anchor string) bool {
		page, ok := pages[file]
		if !ok || anchor == "" {
			_, err := fs.Stat(fsys, file)
			return err == nil
		}
		if known[file] == nil {
			known[file] = anchors(page)
		}
		return slices.Contains(known[file], anchor)
	}
}

// brokenLinks returns the relative links of all pages that lead nowhere, as "page: target".
func brokenLinks(t *testing.T, fsys fs.FS) (broken []string) {
	t.Helper()
	pages := readFiles(t, fsys, markdownFile)
	resolves := resolver(fsys, pages)
	for name, page := range pages {
		prose := codeSpan.ReplaceAllString(codeBlock.ReplaceAllString(page, ""), "")
		for _, m := range link.FindAllStringSubmatch(prose, -1) {
			target, anchor, _ := strings.Cut(m[1], "#")
			file := name
			if target != "" {
				file = path.Join(path.Dir(name), target)
			}
			if external := strings.Contains(target, ":"); !external && !resolves(file, anchor) {
				broken = append(broken, name+": "+m[1])
			}
		}
	}
	slices.Sort(broken)
	return broken
}

func TestBrokenLinks_FindsMissingFilesAndAnchors(t *testing.T) {
	got := brokenLinks(t, fstest.MapFS{
		"README.md": {Data: []byte("# Top\n[a](docs/a.md#order-score) [b](docs/a.md#order-score-1) [c](docs) [d](https://example.org/#x)\n" +
			"[e](#top) `f[i](x)` [g](#bottom) [h](docs/b.md) [i](docs/a.md#comment)\n")},
		"docs/a.md": {Data: []byte("## Order `score`\n```\n# comment\n[j](nowhere)\n```\n## Order: score\n[k](../README.md) [l](README.md)\n")},
	})
	want := []string{"README.md: #bottom", "README.md: docs/a.md#comment", "README.md: docs/b.md", "docs/a.md: README.md"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDocuments_HaveLinksThatResolve(t *testing.T) {
	for _, broken := range brokenLinks(t, os.DirFS(root)) {
		t.Errorf("%s leads nowhere", broken)
	}
}

// Comments, help texts, alerts and scripts refer to the manual by its paths.
func TestSources_NamePagesThatExist(t *testing.T) {
	fsys := os.DirFS(root)
	resolves := resolver(fsys, readFiles(t, fsys, markdownFile))
	reference := regexp.MustCompile(`^((?:docs|runbooks)/[\w/-]+\.md)(?:#([\w-]+))?`)
	sources := readFiles(t, fsys, regexp.MustCompile(`(\.(go|md|ya?ml|json|sh|service)|Dockerfile|^\.ci/run)$`))
	// The examples in these tests are broken on purpose.
	delete(sources, "testenv/lint/documents_test.go")
	delete(sources, "testenv/lint/manual_test.go")
	delete(sources, "testenv/compat/replay/texts_test.go") // Its links are the texts of items.
	for name, text := range sources {
		for _, dir := range []string{"docs/", "runbooks/"} {
			// Splitting is much faster than a regular expression over the whole module.
			for _, rest := range strings.Split(text, dir)[1:] {
				if m := reference.FindStringSubmatch(dir + rest); m != nil && !resolves(m[1], m[2]) {
					t.Errorf("%s refers to %s, which does not exist", name, m[0])
				}
			}
		}
	}
}

func TestDocuments_NameTestsThatExist(t *testing.T) {
	fsys := os.DirFS(root)
	exists := map[string]bool{}
	var files []string
	for name, text := range readFiles(t, fsys, regexp.MustCompile(`_test\.go$`)) {
		files = append(files, "/"+name)
		for _, rest := range strings.Split(text, "\nfunc ")[1:] {
			function, _, _ := strings.Cut(rest, "(")
			exists[function] = true
		}
	}
	testName := regexp.MustCompile("`((?:Test|Benchmark|Fuzz)[A-Z]\\w*)`")
	testFile := regexp.MustCompile("`([\\w./]+_test\\.go)`")
	for name, page := range readFiles(t, fsys, markdownFile) {
		for _, m := range testName.FindAllStringSubmatch(page, -1) {
			if !exists[m[1]] {
				t.Errorf("%s names %s, which does not exist", name, m[1])
			}
		}
		for _, m := range testFile.FindAllStringSubmatch(page, -1) {
			if !slices.Contains(files, path.Join("/", path.Dir(name), m[1])) && !slices.Contains(files, "/"+m[1]) {
				t.Errorf("%s names %s, which is neither beside it nor a path from the root", name, m[1])
			}
		}
	}
}
