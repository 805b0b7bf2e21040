package forward

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Files have each change once, also if a crash has cut off the last line. A numbered file no longer changes.
func TestForward_ToFiles(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "changes")
	now := time.Unix(0, 0)
	forward := func(n int) {
		t.Helper()
		to := &files{dir: dir, now: func() time.Time { return now }}
		if err := (Forwarder{Feed: "f", Target: to}).Run(t.Context(), someChanges(n)); err != nil {
			t.Fatal(err)
		}
		now = now.Add(maxFileAge)
		if n == 4 { // the same process continues
			if err := to.send(t.Context(), someChanges(5)[4:]); err != nil {
				t.Fatal(err)
			}
		}
	}
	read := func(name string) string {
		t.Helper()
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		var items []string
		for line := range strings.Lines(string(b)) {
			var c api.Change
			if err := json.Unmarshal([]byte(line), &c); err != nil {
				t.Fatalf("%s: %q: %v", name, line, err)
			}
			items = append(items, c.Item)
		}
		return strings.Join(items, " ")
	}
	forward(2)
	partial, err := os.OpenFile(filepath.Join(dir, partialFile), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := partial.WriteString(`{"id":"h-3-0","ki`); err != nil {
		t.Fatal(err)
	}
	if err := partial.Close(); err != nil {
		t.Fatal(err)
	}
	forward(4)
	if whole, rest := read("000000001.ndjson"), read(partialFile); whole != "i1 i2 i3 i4" || rest != "i5" {
		t.Errorf("files %q and %q", whole, rest)
	}
}
