package verbs_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
)

func TestRecover_DiscardsANewerLogOnlyWithAnOverride(t *testing.T) {
	t.Parallel()
	endpoints := []string{survivor(t).url}
	file := filepath.Join(t.TempDir(), "plan.json")

	inspection := filepath.Join(t.TempDir(), "ap-south.json")
	const corruptState = `{"state": "broken", "findings": [{"code": "state_error"}], "latched": "state_error",
		"name": "ap-south", "id": "3", "incarnation": "ap-south", "cluster_id": "c0ffee", "group": "0", "history": "0",
		"term": 7, "last": {"term": 7, "index": 102}, "commit_index": 101}`
	if err := os.WriteFile(inspection, []byte(corruptState), 0o600); err != nil {
		t.Fatal(err)
	}

	says := func(output string, parts ...string) {
		t.Helper()
		for _, part := range parts {
			if !strings.Contains(strings.Join(strings.Fields(output), " "), part) {
				t.Errorf("no %q in\n%s", part, output)
			}
		}
	}

	exit, _, errs := run(t, endpoints, "recover", "plan", "--out", file, "--inspection", inspection)
	if _, err := os.Stat(file); exit != exitcode.Refused || err == nil {
		t.Fatalf("recover plan exits with %d, and the plan file has the error %v\n%s", exit, err, errs)
	}
	says(errs, "ap-south's log ends at index 102", "at least 11 committed entries", "start it", "--override=newer_log")

	exit, out, errs := run(t, endpoints, "recover", "plan", "--out", file, "--inspection", inspection, "--override=newer_log")
	if exit != exitcode.OK || strings.Contains(out, "empty directory") {
		t.Fatalf("with the override, recover plan exits with %d\n%s%s", exit, out, errs)
	}
	says(out, "The writes that only ap-south has", "at least 11 committed entries", "copy its data directory")
}
