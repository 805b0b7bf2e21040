package lint

import (
	"path"
	"strings"
	"testing"
)

// layers is the import table: a package imports only packages of lower layers. A child package that has no row is in
// the layer of its parent (see layerOf). Any other package needs a row.
var layers = map[string]int{
	"daemon/base/ident": 0, "daemon/fields": 0, "daemon/base/schema": 0, "daemon/api": 0, "daemon/base/durable": 0, "daemon/base/beat": 0, "daemon/base/closing": 0, "daemon/base/metric": 0, "daemon/base/nice": 0, "daemon/base/reach": 0, "daemon/base/supervise": 0, "daemon/model/text": 0, "daemon/transport/accept": 1,
	"daemon/config": 1, "daemon/backup": 1, "daemon/backup/s3": 2, "daemon/backup/crypt": 2, "daemon/auth": 1, "daemon/model/entity": 1, "daemon/model/membership": 1, "daemon/datadir": 1, "daemon/wal": 1, "daemon/state": 1, "daemon/query/recommend": 1, "daemon/index/vector": 1, "daemon/model/journal": 1, "daemon/cluster/member/logtime": 1, "daemon/datadir/space": 1,
	"daemon/command": 2, "daemon/record": 3, "daemon/transport/peer": 2, "daemon/transport/peer/peerpb": 1, "daemon/transport/proxy": 5, "daemon/transport/proxy/proxypb": 1, "daemon/replication/snapshot": 4, "daemon/index/postings": 2, "daemon/model/filter": 2, "daemon/query/panel": 2, "daemon/query": 3,
	"daemon/replication/apply": 3, "daemon/replication/consensus": 3, "daemon/replication/rollback": 3, "daemon/cluster/outbox": 4, "daemon/model/shard": 2, "daemon/stream/change": 3,
	"daemon/auth/keyfile": 0, "daemon/auth/former": 0, "daemon/api/position": 0, "daemon/backup/archive": 3,
	"daemon/stream/eventhub": 4, "daemon/stream/eventhub/mysql": 5,
	"daemon/cluster/inspect": 4, "daemon/server/openapi": 4, "daemon/replication/snapshot/remote": 5,
	"daemon/replication/replica": 4, "daemon/replication/integrity": 5, "daemon/stream/changefeed": 4,
	"daemon/cluster/lifecycle": 6, "daemon/cluster/copies": 6, "daemon/cluster/restore": 5, "daemon/cluster/reconfig": 7, "daemon/cluster/recovery": 7, "daemon/cluster/leadership": 7, "daemon/cluster/bootstrap": 7,
	"daemon/cluster/member": 8,
	"daemon/server/status":  9, "daemon/server/data": 10, "daemon/server/ops": 10,
	"daemon/server/httpd": 11,
	"daemon":              12, "daemon/dev": 11,
	"cmd/tidald": 13,

	"ctl/base/iostreams": 1, "ctl/base/waits": 1, "ctl/base/output": 2, "ctl/client": 2, "ctl/bench": 2, "ctl/doctor": 1, "ctl/doctor/recovery": 2, "ctl/forward": 3,
	"ctl/doctor/reading": 2, "ctl/doctor/timeline": 2, "ctl/hosts/setup": 4, "ctl/data/load": 3, "ctl/data/backuplog": 4,
	"ctl/base/words": 0, "tui/silence": 0, "tui/theme": 1, "tui/viewmodel": 3, "tui/viewmodel/scenes": 4, "tui/view": 4, "tui": 5,
	"ctl": 5, "runbooks": 6, "ctl/verbs": 8, "ctl/verbs/reference": 9, "completions": 9, "completions/gen": 10,
	"runbooks/harm": 5, "runbooks/history": 0, "runbooks/past": 7, "runbooks/random": 7, "runbooks/report": 7,
	"cmd/tidalctl": 10, "cmd/internal/buildinfo": 1, "ctl/base/manual": 0,
	"ctl/data/importer": 4, "ctl/data/evaluate": 4, "ctl/data/transfer": 4, "ctl/data/table/formula": 0, "ctl/base/filelock": 0,
	"ctl/base/effects": 2, "ctl/base/atomicfile": 0, "runbooks/faults": 1, "ctl/client/gen": 13,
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
		{"daemon/server/httpd", "daemon/query/rank", true},
		{"daemon/query/rank", "daemon/server/httpd", false},
		{"daemon/state", "daemon/query/rank", false},
		{"daemon/replication/apply", "daemon/query/rank", false},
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
				if strings.Contains(imp, "go-sql-driver") && p.path != "daemon/stream/eventhub/mysql" {
					t.Errorf("%s imports %s", f.name, imp)
				}
			}
		}
	}
}
