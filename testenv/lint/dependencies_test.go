package lint

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

// tidalctl shares formats with members, but it stores no state, takes no part in consensus and has no peers.
func TestImports_TidalctlHasNoPebbleRaftOrGRPC(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	forbidden := []string{"github.com/cockroachdb/pebble", "go.etcd.io/raft", "google.golang.org/grpc"}
	// This package has only the types of messages. The format of the log refers to them through the roster.
	const raftMessages = "go.etcd.io/raft/v3/raftpb"
	isForbidden := func(path string) bool {
		return path != raftMessages && slices.ContainsFunc(forbidden, func(prefix string) bool { return strings.HasPrefix(path, prefix) })
	}

	packages(t) // Reading the sources makes go test discard its cached result when they change.
	for _, system := range []string{"linux", "darwin", "windows"} {
		list := exec.CommandContext(t.Context(), "go", "list", "-e", "-deps", "-f", `{{.ImportPath}} {{join .Imports " "}}`, module+"cmd/tidalctl")
		// A module that only another system needs may not have been downloaded, and tests use no network.
		list.Env = append(os.Environ(), "GOOS="+system, "GOPROXY=off")
		out, err := list.Output()
		if err != nil || !strings.Contains(string(out), module+"ctl/client") {
			t.Fatalf("list the packages of tidalctl for %s: %v\n%s", system, err, out)
		}

		for line := range strings.Lines(string(out)) {
			importer, imports, _ := strings.Cut(line, " ")
			for path := range strings.FieldsSeq(imports) {
				if isForbidden(path) && !isForbidden(importer) {
					t.Errorf("tidalctl for %s links %s, which imports %s; move what both programs need to a child package", system, importer, path)
				}
			}
		}
	}
}
