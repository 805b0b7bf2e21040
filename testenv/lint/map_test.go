package lint

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// subject is a section of daemon/README.md. A higher place is further down the page.
type subject struct {
	name  string
	place int
}

var mapRow = regexp.MustCompile(`^\| \[([a-z0-9]+)\]`)

// subjects returns the subject of each package that the map lists.
func subjects(t *testing.T) map[string]subject {
	t.Helper()
	text, err := os.ReadFile(root + "/daemon/README.md")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]subject{}
	var current subject
	for line := range strings.Lines(string(text)) {
		if name, ok := strings.CutPrefix(line, "## "); ok {
			current = subject{strings.TrimSpace(name), current.place + 1}
		} else if m := mapRow.FindStringSubmatch(line); m != nil {
			if _, twice := all[m[1]]; twice {
				t.Errorf("daemon/README.md lists %s twice", m[1])
			}
			all[m[1]] = current
		}
	}
	return all
}

// family returns x for daemon/x and for all packages below it.
func family(path string) (name string, ok bool) {
	rest, ok := strings.CutPrefix(path, "daemon/")
	name, _, _ = strings.Cut(rest, "/")
	return name, ok
}

func TestMap_ListsEveryPackageOfTheDaemon(t *testing.T) {
	listed := subjects(t)
	exists := map[string]bool{}
	for _, p := range packages(t) {
		if name, ok := family(p.path); ok {
			exists[name] = true
			if _, ok := listed[name]; !ok {
				t.Errorf("%s is not in daemon/README.md; a new package is a child of the package whose subject it serves", p.path)
			}
		}
	}
	for name := range listed {
		if !exists[name] {
			t.Errorf("daemon/README.md lists %s, which does not exist", name)
		}
	}
}

func TestMap_SubjectsImportDownwards(t *testing.T) {
	listed := subjects(t)
	for _, p := range packages(t) {
		name, ok := family(p.path)
		from := listed[name]
		if !ok || testOnly(p.path) || from.name == "Shared" {
			continue
		}
		for _, f := range p.files {
			for _, imp := range f.ours() {
				name, ok := family(imp)
				if to := listed[name]; ok && !f.test && to.place < from.place {
					t.Errorf("%s (%s) imports %s (%s), which is above it in daemon/README.md", f.name, from.name, imp, to.name)
				}
			}
		}
	}
}
