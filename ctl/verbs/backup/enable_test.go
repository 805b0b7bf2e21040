package backup

import (
	"os"
	"path/filepath"
	"testing"
)

func TestForeignEntry(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, step := range []struct{ name, want string }{{"lost+found", ""}, {".snapshot", ""}, {"backups", ""}, {"log", ""}, {"lib", "lib"}} {
		if err := os.Mkdir(filepath.Join(dir, step.name), 0o700); err != nil {
			t.Fatal(err)
		}
		if got := foreignEntry(dir); got != step.want {
			t.Errorf("with %s, the foreign entry is %q, want %q", step.name, got, step.want)
		}
	}
}
