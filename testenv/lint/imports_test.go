package lint

import (
	"strings"
	"testing"
)

// The commands of tidalctl share code only through the kit, so a reader of one group needs no other.
func TestImports_GroupsOfCommandsUseOnlyTheKit(t *testing.T) {
	for _, p := range packages(t) {
		if !strings.HasPrefix(p.path, "ctl/verbs/") {
			continue
		}
		for _, f := range p.files {
			for _, imp := range f.ours() {
				child, isChild := strings.CutPrefix(imp, "ctl/verbs/")
				group, _, _ := strings.Cut(child, "/")
				if isChild && !f.test && group != "kit" {
					t.Errorf("%s imports %s; move what they share to ctl/verbs/kit", f.name, imp)
				}
			}
		}
	}
}

// testOnly reports whether a package serves the tests of its neighbour, as net/http/httptest does.
func testOnly(path string) bool { return strings.HasSuffix(path, "test") }

// A fleet's database driver is linked by one optional package alone.
func TestImports_OnlyTheMySQLSourceLinksADriver(t *testing.T) {
	for _, p := range packages(t) {
		for _, f := range p.files {
			for _, imp := range f.imports {
				if strings.Contains(imp, "go-sql-driver") && p.path != "daemon/stream/eventhub/mysql" {
					t.Errorf("%s imports %s", f.name, imp)
				}
			}
		}
	}
}
