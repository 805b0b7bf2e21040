package lint

import (
	"bytes"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

// pebbleInstance matches the symbol of a generic function or method of Pebble that the compiler has instantiated.
var pebbleInstance = regexp.MustCompile(regexp.QuoteMeta(pebbleModule) + `[\w/]*\.(\(\*)?\w+\[go\.shape`)

// A package that can reach Pebble's DB through the types of daemon/state compiles Pebble's generic code again, which takes longer than
// most packages take for their own code. daemon/state/engine.go has the rule that prevents this.
func TestPebble_IsCompiledIntoOnlyOnePackage(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const owner = module + "daemon/state"

	packages(t) // Reading the sources makes go test discard its cached result when they change.
	list := exec.CommandContext(t.Context(), "go", "list", "-export", "-f", "{{.ImportPath}} {{.Export}}", module+"daemon/...")
	var stderr bytes.Buffer
	list.Stderr = &stderr
	out, err := list.Output()
	if err != nil {
		t.Fatalf("compile the packages of the daemon: %v\n%s", err, &stderr)
	}

	instances := map[string][]byte{}
	for line := range strings.Lines(string(out)) {
		path, archive, _ := strings.Cut(strings.TrimSpace(line), " ")
		compiled, err := os.ReadFile(archive)
		if err != nil {
			t.Fatalf("read the compiled package %s: %v", path, err)
		}
		if instance := pebbleInstance.Find(compiled); instance != nil {
			instances[path] = instance
		}
	}

	if instances[owner] == nil {
		t.Errorf("%s has no symbol like %s, so this test can no longer recognize Pebble's generic code", owner, pebbleInstance)
	}
	delete(instances, owner)
	for path, instance := range instances {
		t.Errorf("%s compiles %s...]; see daemon/state/engine.go", path, instance)
	}
}
