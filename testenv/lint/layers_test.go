package lint

import (
	"path"
	"strings"
	"testing"
)

// layers is the import table: a package imports only packages of lower layers. A child package that has no row is in
// the layer of its parent (see layerOf). Any other package needs a row.
var layers = map[string]int{
	"daemon/ident": 0, "daemon/fields": 0, "daemon/schema": 0, "daemon/api": 0, "daemon/durable": 0, "daemon/beat": 0, "daemon/closing": 0, "daemon/metric": 0, "daemon/nice": 0, "daemon/reach": 0, "daemon/supervise": 0, "daemon/text": 0, "daemon/accept": 1,
	"daemon/config": 1, "daemon/backup": 1, "daemon/backup/s3": 2, "daemon/backup/crypt": 2, "daemon/auth": 1, "daemon/entity": 1, "daemon/membership": 1, "daemon/datadir": 1, "daemon/wal": 1, "daemon/state": 1, "daemon/recommend": 1, "daemon/vector": 1, "daemon/journal": 1, "daemon/logtime": 1, "daemon/space": 1,
	"daemon/command": 2, "daemon/record": 3, "daemon/peer": 2, "daemon/peer/peerpb": 1, "daemon/proxy": 5, "daemon/proxy/proxypb": 1, "daemon/snapshot": 4, "daemon/postings": 2, "daemon/filter": 2, "daemon/panel": 2, "daemon/query": 3,
	"daemon/apply": 3, "daemon/consensus": 3, "daemon/rollback": 3, "daemon/outbox": 4, "daemon/shard": 2, "daemon/change": 3,
	"daemon/auth/keyfile": 0, "daemon/auth/former": 0, "daemon/change/position": 0, "daemon/backup/archive": 3,
	"daemon/events": 4, "daemon/events/mysql": 5,
	"daemon/inspect": 4, "daemon/openapi": 4, "daemon/snapshot/remote": 5,
	"daemon/replica": 4, "daemon/integrity": 5, "daemon/feed": 4,
	"daemon/lifecycle": 6, "daemon/copies": 6, "daemon/restore": 5, "daemon/reconfig": 7, "daemon/recovery": 7, "daemon/leadership": 7, "daemon/bootstrap": 7,
	"daemon/member": 8,
	"daemon/status": 9, "daemon/data": 10, "daemon/ops": 10,
	"daemon/httpd": 11,
	"daemon":       12, "daemon/dev": 11,
	"cmd/tidald": 13,

	"ctl/iostreams": 1, "ctl/waits": 1, "ctl/output": 2, "ctl/client": 2, "ctl/bench": 2, "ctl/doctor": 1, "ctl/recovery": 2, "ctl/forward": 3,
	"ctl/doctor/reading": 2, "ctl/doctor/timeline": 2, "ctl/setup": 4, "ctl/load": 3, "ctl/backuplog": 4,
	"tui/words": 0, "tui/silence": 0, "tui/theme": 1, "tui/viewmodel": 3, "tui/viewmodel/scenes": 4, "tui/view": 4, "tui": 5,
	"ctl": 5, "runbooks": 6, "ctl/verbs": 8, "ctl/reference": 9, "completions": 9, "completions/gen": 10,
	"runbooks/harm": 5, "runbooks/history": 0, "runbooks/past": 7, "runbooks/random": 7, "runbooks/report": 7,
	"cmd/tidalctl": 10, "cmd/internal/buildinfo": 1, "ctl/manual": 0,
	"ctl/importer": 4, "ctl/evaluate": 4, "ctl/transfer": 4, "ctl/importer/table/formula": 0, "ctl/filelock": 0,
	"ctl/effects": 2, "ctl/atomicfile": 0, "runbooks/faults": 1, "ctl/client/gen": 13,
}

// layerOf returns the layer of a package and the row of the table that decides it: the package's own, or that of its
// nearest ancestor. A top-level directory is no such ancestor, so a new daemon/x needs a row and daemon/x/y does not.
func layerOf(pkg string) (layer int, row string, known bool) {
	for row = pkg; ; row = path.Dir(row) {
		if layer, known = layers[row]; known || strings.Count(row, "/") < 2 {
			return layer, row, known
		}
	}
}

// mayImport reports whether the layers allow an import. Packages that share a row may import each other, as far as
// the compiler finds no cycle.
func mayImport(from, to string) bool {
	fromLayer, fromRow, _ := layerOf(from)
	toLayer, toRow, known := layerOf(to)
	return known && (toLayer < fromLayer || toRow == fromRow)
}

func TestLayers_AChildIsInTheLayerOfItsParent(t *testing.T) {
	for _, c := range []struct {
		from, to string
		want     bool
	}{
		{"daemon/query", "daemon/query/rank", true},
		{"daemon/query/rank", "daemon/query", true},
		{"daemon/query/rank", "daemon/state", true},
		{"daemon/httpd", "daemon/query/rank", true},
		{"daemon/query/rank", "daemon/httpd", false},
		{"daemon/state", "daemon/query/rank", false},
		{"daemon/apply", "daemon/query/rank", false},
		{"daemon/backup", "daemon/backup/s3", false}, // The child has a row of its own.
		{"cmd/tidald", "daemon/unlisted", false},
	} {
		if got := mayImport(c.from, c.to); got != c.want {
			t.Errorf("mayImport(%s, %s) = %v, want %v", c.from, c.to, got, c.want)
		}
	}
}

func TestImports_FollowTheLayers(t *testing.T) {
	for _, p := range packages(t) {
		if strings.HasPrefix(p.path, "testenv") || testOnly(p.path) {
			continue
		}
		layer, _, known := layerOf(p.path)
		if !known {
			t.Errorf("%s is not in the table of layers", p.path)
			continue
		}
		for _, f := range p.files {
			for _, imp := range f.ours() {
				if f.test {
					continue // a test may look down and sideways; the compiler forbids cycles
				}
				if strings.HasPrefix(imp, "testenv") || testOnly(imp) {
					t.Errorf("%s imports %s: only tests may", f.name, imp)
				} else if other, _, _ := layerOf(imp); !mayImport(p.path, imp) {
					t.Errorf("%s (layer %d) imports %s (layer %d)", f.name, layer, imp, other)
				}
			}
		}
	}
}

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
				if strings.Contains(imp, "go-sql-driver") && p.path != "daemon/events/mysql" {
					t.Errorf("%s imports %s", f.name, imp)
				}
			}
		}
	}
}
